/**
 * Maintains the outbox of one stream: an ordinary consumer group positioned at the last entry that the centre has
 * confirmed. The server then refuses to delete later entries with ACKED, and the uplink deletes the entries that all
 * groups have acknowledged.
 *
 * The group only follows the progress recorded by `marks.ts`, and never determines what is sent. It may therefore lag
 * after a crash or a failover, and two uplinks may both move it. At worst, this delays a deletion.
 */

import { type Cause, cause } from "../health/cause.ts";
import { remedy } from "../health/remedy.ts";
import type { Reply } from "../resp/reply.ts";
import { type Cursors, startOf } from "./marks.ts";
import { meansGone, withoutScriptPlace } from "./refusals.ts";
import type { Look, SiteSteps } from "./source.ts";
import type { StreamSource } from "./stream.ts";

export interface OutboxOptions {
  /**
   * Entries are deleted only from streams with at least this many application consumer groups, because the workers may
   * not have started and created their groups yet.
   */
  readonly groupsMin: number;
}

/**
 * A second uplink often lags slightly, so we warn about its outbox group only after it has not advanced for this many
 * polls.
 */
const stalledPollsMin = 12;

export class Outbox {
  /** True if no entries are being deleted because the stream has fewer application consumer groups than `groupsMin`. */
  lacksGroups = false;
  /** True if the outbox has nothing to do until new entries are added to the stream. */
  isSettled = true;
  /** The number of consecutive failures. A single failure is normal after a slot has moved. */
  private failures = 0;
  private lastFailure: Cause | undefined;
  private other: { readonly group: string; readonly id: string; polls: number } | undefined;

  /** If `options` is undefined, the outbox is disabled, and any outbox group left by an earlier run is removed. */
  constructor(
    private readonly source: StreamSource,
    private readonly options: OutboxOptions | undefined,
  ) {}

  get problem(): Cause | undefined {
    return this.failures > 1 ? this.lastFailure : undefined;
  }

  /**
   * The name of another uplink's outbox group, if it has stalled and prevents the deletion of entries that we have
   * sent.
   */
  get heldBy(): string | undefined {
    return this.other && this.other.polls >= stalledPollsMin ? this.other.group : undefined;
  }

  /**
   * Moves the outbox group to the position that the centre has confirmed, and trims the stream. `confirmed` is
   * undefined until the centre has answered; the group is created even then.
   */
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
    this.lastFailure = failureIn(source.key, reply!);
    const hasFailed = this.lastFailure !== undefined;
    this.failures = hasFailed ? this.failures + 1 : 0;
    this.lacksGroups = reply!.text === "lacksGroups" && look.length > 0;
    this.isSettled = !hasFailed && look.length === 0;
    const [group, id] = reply!.items.map(({ text }) => text);
    if (group === undefined || id === undefined || look.length === 0) this.other = undefined;
    else if (this.other?.group === group && this.other.id === id) this.other.polls++;
    else this.other = { group, id, polls: 1 };
  }
}

function failureIn(subject: string, { type, text }: Reply): Cause | undefined {
  if (text === "lacksAcked") return cause("outbox-unsupported", { subject });
  if (text === "lacksXtrim") return cause("outbox-denied", { subject }, remedy("grant-xtrim"));
  if (type !== "error" || meansGone(text)) return undefined;
  return cause("outbox", { subject, error: withoutScriptPlace(text).replace(/^ERR /, "") });
}
