/** The `notify-keyspace-events` that a program has set for the whole site. `site-setup.ts` exchanges it with the other nodes. */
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
      // A node that is catching up cannot tell which change came first. The nodes that were up to date decide that.
      if (config.number < this.last.configNumber) this.apply();
      else {
        this.last = { ...this.last, isRevoked: true };
        onRevoked();
      }
    });
  }

  /** What the other nodes are told. A value that an operator or an earlier release has replaced here is not passed on. */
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

  /** Returns false if the change is not new. */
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

/** Two nodes may give the same version to simultaneous changes. The values then decide, so that all nodes agree. */
function supersedes(change: EventsChange, known: EventsChange): boolean {
  const order =
    compareVersions(change, known) || Number(change.isRevoked) - Number(known.isRevoked);
  if (order !== 0) return order > 0;
  return change.value !== null && (known.value === null || change.value > known.value);
}
