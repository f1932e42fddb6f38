/**
 * The outbox of one stream: an ordinary consumer group, which stands at the last entry that the centre has confirmed. The
 * server then refuses to delete later entries with ACKED, and the uplink deletes those that all groups are done with.
 *
 * The group only follows the marks of `marks.ts`, and never decides what is sent. So it may be behind after a crash or a
 * failover, and two uplinks may both move it. That only delays a deletion.
 */
import { type Cursors, startOf } from "./marks.ts";
import { failureOf, type Look, type SiteSteps } from "./source.ts";
import type { StreamSource } from "./stream.ts";

export interface OutboxOptions {
  /** Nothing is deleted from a stream with fewer groups of applications, because their workers may not have started yet. */
  readonly groupsMin: number;
}

/** A second uplink is often a little behind, so its group is reported only after standing still for this many polls. */
const stalledPollsMin = 12;

export class Outbox {
  /** Entries are kept because the stream has too few groups. */
  lacksGroups = false;
  /** Nothing needs to be done until the stream grows. */
  isSettled = true;
  /** One failure is usual after a slot has moved. */
  private failures = 0;
  private lastError = "";
  private other: { readonly group: string; readonly id: string; polls: number } | undefined;

  /** Without `options`, the outbox is switched off, and a group from earlier is removed. */
  constructor(
    private readonly source: StreamSource,
    private readonly options: OutboxOptions | undefined,
  ) {}

  get problem(): string | undefined {
    return this.failures > 1 ? this.lastError : undefined;
  }

  /** The group of another prefix's outbox that keeps sent entries at the site. */
  get heldBy(): string | undefined {
    return this.other && this.other.polls >= stalledPollsMin ? this.other.group : undefined;
  }

  /** `confirmed` is undefined until the centre has answered. The group is created even then. */
  *update(look: Look, confirmed: Cursors | undefined): SiteSteps<void> {
    const { source, options } = this;
    if (options === undefined && !look.hasOutbox) {
      this.failures = 0;
      this.isSettled = true;
      return;
    }
    const start = confirmed && startOf(confirmed, look.stamps);
    const [reply] = yield [
      options ? source.moveOutbox(look, start, options.groupsMin) : source.removeOutbox(),
    ];
    const hasFailed = reply!.type === "error" && failureOf(reply!).kind === "refused";
    this.failures = hasFailed ? this.failures + 1 : 0;
    if (hasFailed) this.lastError = reply!.text.replace(/^ERR /, "");
    this.lacksGroups = reply!.text === "lacksGroups" && look.length > 0;
    this.isSettled = !hasFailed && look.length === 0;
    const [group, id] = reply!.items.map(({ text }) => text);
    if (group === undefined || id === undefined || look.length === 0) this.other = undefined;
    else if (this.other?.group === group && this.other.id === id) this.other.polls++;
    else this.other = { group, id, polls: 1 };
  }
}
