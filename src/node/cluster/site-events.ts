/**
 * The `notify-keyspace-events` that an application has set for the whole site. `site-setup.ts` exchanges it with the
 * other nodes.
 */
import { compareVersions, type EventsChange } from "../../cluster/setup/messages.ts";
import type { Configuration } from "../../config/configuration.ts";
import type { SiteConfig } from "./site-config.ts";

const directive = "notify-keyspace-events";

export class SiteEvents {
  private last: EventsChange = {
    epoch: 0,
    count: 0,
    value: null,
    configNumber: 0,
    isRevoked: false,
  };

  constructor(
    private readonly configuration: Configuration,
    private readonly config: SiteConfig,
    onRevoked: () => void,
  ) {
    config.settingChanged.add((name) => {
      if (name !== directive || this.last.count === 0) return;
      // A node that is still catching up with the shared configuration cannot tell whether this change or the client's
      // CONFIG SET came first. It keeps the client's value, and leaves the decision to the nodes that were up to date.
      if (config.number < this.last.configNumber) this.apply();
      else {
        this.last = { ...this.last, isRevoked: true };
        onRevoked();
      }
    });
  }

  /**
   * The latest change, as it is sent to the other nodes. Its value is omitted if a CONFIG SET has since overwritten
   * the directive on this node.
   */
  get announced(): EventsChange {
    const { last } = this;
    return last.value === this.configuration.get(directive) ? last : { ...last, value: null };
  }

  /** Records a value that all primaries have accepted from a client. */
  set(value: string, epoch: number): void {
    this.last = {
      epoch: Math.max(epoch, this.last.epoch),
      count: this.last.count + 1,
      value,
      configNumber: this.config.number,
      isRevoked: false,
    };
    this.apply();
  }

  /** Applies a change that another node has sent. Returns false if it is not newer than the one we have. */
  learn(change: EventsChange): boolean {
    if (!supersedes(change, this.last)) return false;
    this.last = change;
    this.apply();
    return true;
  }

  private apply(): void {
    const value = this.last.isRevoked ? this.config.configured(directive) : this.last.value;
    if (value !== null) this.configuration.set([directive, value]);
  }
}

/**
 * Returns true if `change` replaces `known`. Two nodes may give the same version to simultaneous changes. Comparing the
 * values then breaks the tie, so that all nodes agree.
 */
function supersedes(change: EventsChange, known: EventsChange): boolean {
  const order =
    compareVersions(change, known) || Number(change.isRevoked) - Number(known.isRevoked);
  if (order !== 0) return order > 0;
  return change.value !== null && (known.value === null || change.value > known.value);
}
