/**
 * Maintains the outbox of one stream: an ordinary consumer group positioned at the last entry that is safe at the
 * centre. The server then refuses to delete later entries with ACKED, and the uplink deletes the entries that all
 * groups have acknowledged. Each centre has its own group.
 *
 * The group only follows the progress recorded by `watermarks.ts`, and never determines what is sent. It may therefore
 * lag after a crash or a failover, and two uplinks may both move it. At worst, this delays a deletion.
 */

import { type Cause, cause } from "../health/cause.ts";
import { remedy } from "../health/remedy.ts";
import type { Reply } from "../resp/reply.ts";
import type { CentreCopy } from "./copy.ts";
import { meansGone, withoutScriptPlace } from "./refusals.ts";
import type { KeyState, OutboxGroup, SiteSteps } from "./source.ts";
import type { StreamSource } from "./stream.ts";
import { nowhere, type Position, type Start, startOf } from "./watermarks.ts";

export interface OutboxOptions {
  /**
   * Entries are deleted only from streams with at least this many application consumer groups, because the workers may
   * not have started and created their groups yet.
   */
  readonly groupsMin: number;
  /** The patterns of the streams that have an outbox, as byte strings. If there are none, all streams have one. */
  readonly patterns: readonly string[];
  /** True if the user accepts that entries are deleted as soon as the centre has accepted them. */
  readonly trustsCentre: boolean;
}

/**
 * A second uplink often lags slightly, so we warn about its outbox group only after it has not advanced for this many
 * polls.
 */
const stalledPollsMin = 12;

export class Outbox {
  /** True if no entries are being deleted because the stream has fewer application consumer groups than `groupsMin`. */
  lacksGroups = false;
  /** True if the group is held back because entries that the centre has accepted are not known to be safe there. */
  awaitsDisk = false;
  /** The number of consecutive failures. A single failure is normal after a slot has moved. */
  private failures = 0;
  private lastFailure: Cause | undefined;
  private other: { readonly group: OutboxGroup; polls: number } | undefined;

  /** If `options` is undefined, the outbox is disabled, and any outbox group left by an earlier run is removed. */
  constructor(
    private readonly source: StreamSource,
    private readonly options: OutboxOptions | undefined,
  ) {}

  get isEnabled(): boolean {
    return this.options !== undefined;
  }

  /** Whether entries stay until the centre has confirmed that they are safe. */
  get needsConfirmation(): boolean {
    return this.options?.trustsCentre === false;
  }

  get problem(): Cause | undefined {
    return this.failures > 1 ? this.lastFailure : undefined;
  }

  /** Another uplink's outbox group, if it has stalled and prevents the deletion of entries that we have sent. */
  get heldBy(): OutboxGroup | undefined {
    return this.other && this.other.polls >= stalledPollsMin ? this.other.group : undefined;
  }

  /**
   * Moves the outbox group to the position that is safe at the centre, and trims the stream. The group is created even
   * if the centre has not answered yet.
   */
  *update(keyState: KeyState, copy: Pick<CentreCopy, "confirmed" | "safe">): SiteSteps<void> {
    const { source, options } = this;
    const own = keyState.outboxes?.find(({ isOwn }) => isOwn);
    const accepted = copy.confirmed && startOf(copy.confirmed, keyState.checkpoints);
    const position = own?.position ?? nowhere;
    const target = targetOf(keyState, position, accepted, startOf(copy.safe, keyState.checkpoints));
    this.awaitsDisk =
      this.isEnabled &&
      accepted !== undefined &&
      target?.watermark.through !== accepted.watermark.through;
    this.watchOthers(keyState, accepted);
    const isIdle =
      keyState.length === 0 &&
      own?.centre !== undefined &&
      (target?.watermark.through ?? position) === position;
    if (options === undefined ? own === undefined : isIdle) {
      this.failures = 0;
      this.lacksGroups = false;
      return;
    }
    const [reply] = yield [
      options ? source.moveOutbox(keyState, target, options.groupsMin) : source.removeOutbox(),
    ];
    this.lastFailure = failureIn(source.key, reply!);
    this.failures = this.lastFailure === undefined ? 0 : this.failures + 1;
    this.lacksGroups = reply!.text === "lacksGroups" && keyState.length > 0;
  }

  /** An uplink without an outbox still watches the groups of its prefix, which it may have left for a former centre. */
  private watchOthers({ outboxes = [], length }: KeyState, accepted: Start | undefined): void {
    const [group] = outboxes
      .filter(({ isOwn, centre }) => !isOwn && (this.isEnabled || centre !== undefined))
      .filter(({ position }) => position < (accepted?.watermark.through ?? nowhere))
      .sort((one, other) => Number(one.position - other.position));
    const { other } = this;
    if (group === undefined || length === 0) this.other = undefined;
    else if (other?.group.name === group.name && other.group.position === group.position)
      other.polls++;
    else this.other = { group, polls: 1 };
  }
}

/**
 * Returns where the group belongs, or undefined if that is unknown. It moves back as soon as the centre lacks entries,
 * and forward only to a safe position. Its current position was safe when it was set, so a restart costs no traffic.
 */
function targetOf(
  { checkpoints }: KeyState,
  position: Position,
  accepted: Start | undefined,
  safe: Start,
): Start | undefined {
  // A group that is ahead of all checkpoints belongs to an earlier history of the stream, and protects nothing.
  if (accepted === undefined)
    return checkpoints.every(({ watermark }) => watermark.through < position) ? safe : undefined;
  if (accepted.watermark.through <= position) return accepted;
  if (safe.watermark.through >= position) return safe;
  // For XGROUP SETID, a count of -1 means that it is unknown.
  return { branch: accepted.branch, watermark: { through: position, count: -1, lost: 0 } };
}

function failureIn(subject: string, { type, text }: Reply): Cause | undefined {
  if (text === "lacksAcked") return cause("outbox-unsupported", { subject });
  if (text === "lacksXtrim") return cause("outbox-denied", { subject }, remedy("grant-xtrim"));
  if (type !== "error" || meansGone(text)) return undefined;
  return cause("outbox", { subject, error: withoutScriptPlace(text).replace(/^ERR /, "") });
}
