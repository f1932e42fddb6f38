/**
 * Decides where an uplink resumes sending a key. Both the site and the centre may lose their latest writes or be
 * restored from an older copy, so progress is recorded at both and compared. The uplink's code uses these terms:
 *
 *   branch      one process's run over one unbroken history of the key. It has a random name
 *   checkpoint  stored with the key at the site, one per branch. It says:
 *               "the branch has read this copy of the key up to this position"
 *   cursor      stored at the centre, one per branch. It says:
 *               "everything that the branch read up to this position has arrived"
 *
 * 1. A checkpoint is written before its items are sent. A cursor is written atomically with them.
 * 2. A checkpoint is replicated and saved with the items, so a copy that has lost items has also lost their checkpoint.
 *    A recreated key has none. Where checkpoints are stored in a separate hash, `stream.ts` checks that they still
 *    describe the stream.
 * 3. The centre therefore has this copy's items up to the lower of a branch's checkpoint and cursor. Sending resumes
 *    from the branch for which that position is highest.
 * 4. A process extends only its own branch, and only while the checkpoint is exactly as the process left it. One branch
 *    name therefore never covers two histories.
 * 5. By rule 1, a branch that is writing to the centre but has no checkpoint here must be reading another site's key.
 *    The first site to notice records that branch as `rival` at the centre, and the site that has its checkpoint stops
 *    sending. A branch that wrote before this process started is recorded too. If it was our own branch from before a
 *    restore, no site has its checkpoint, so no site stops.
 *
 * In a time series, a checkpoint also records the time range of late samples, meaning those written out of order. Until
 * they are sent, that range is a gap (`hole`) in the centre's copy.
 */

/** A position in a key: the timestamp of a sample, or the ID of a stream entry packed into one number. */
export type Position = bigint;
/** The position before the first item of any key. */
export const nowhere: Position = -1n;

/** A range of positions that includes both `from` and `to`. */
export interface Span {
  readonly from: Position;
  readonly to: Position;
}

/** Progress in one key: the items up to the position `through` have been handled. */
export interface Watermark {
  readonly through: Position;
  /**
   * `count` is the number of items ever added to the key up to `through`. `lost` is how many of them were deleted
   * before they could be sent.
   */
  readonly count: number;
  readonly lost: number;
  /**
   * A gap in the centre's copy: a range up to `through` that must be sent again, because samples were written into it
   * out of order.
   */
  readonly hole?: Span | undefined;
}

/** A checkpoint at the site, which records how far one branch has read the key. */
export interface Checkpoint {
  readonly branch: string;
  /** The checkpoint in the serialized form in which the site stores it. */
  readonly note: string;
  readonly watermark: Watermark;
  /** The number of items that had already been deleted when an uplink first saw the key. They do not count as lost. */
  readonly base: number;
  /** The number of items ever added to the key at the time this checkpoint was written. */
  readonly added: number;
  /** The time range that covers all samples written out of order since the branch was created. */
  readonly late: Span | undefined;
}

/** The centre's watermarks for one key, indexed by branch name. */
export type Cursors = ReadonlyMap<string, Watermark>;

/** The maximum number of checkpoints per key. It is small because every read of the key returns all of them. */
export const checkpointsMax = 12;

/** Parses a sample's timestamp, a stream entry's ID, or "none". */
export function parsePosition(text: string): Position {
  if (text === "none") return nowhere;
  const dash = text.indexOf("-");
  if (dash < 0) return BigInt(text);
  return (BigInt(text.slice(0, dash)) << 64n) | BigInt(text.slice(dash + 1));
}

/** Serializes a watermark as `through:count:lost`, followed by `:from:to` if it has a range to resend. */
export function watermarkText(
  watermark: Watermark,
  textOf: (position: Position) => string,
): string {
  const { through, count, lost, hole } = watermark;
  const text = `${through === nowhere ? "none" : textOf(through)}:${count}:${lost}`;
  return hole === undefined ? text : `${text}:${textOf(hole.from)}:${textOf(hole.to)}`;
}

const watermarkPattern =
  /^(none|\d{1,20}(?:-\d{1,20})?):(\d{1,15}):(\d{1,15})(?::(\d{1,20}):(\d{1,20}))?$/;

/**
 * Parses a serialized watermark. Returns undefined for a value that no uplink wrote. Ignoring such a value is safe: at
 * worst, items are sent again.
 */
export function parseWatermark(text: string): Watermark | undefined {
  const [, through, count, lost, from, to] = watermarkPattern.exec(text) ?? [];
  if (through === undefined) return undefined;
  const hole = from && to ? { from: BigInt(from), to: BigInt(to) } : undefined;
  return { through: parsePosition(through), count: Number(count), lost: Number(lost), hole };
}

/** Parses a stored checkpoint. `note` has the format `base:added:watermark`. */
export function parseCheckpoint(branch: string, note: string, late?: Span): Checkpoint | undefined {
  const [, base, added, text = ""] = /^(\d{1,15}):(\d{1,15}):(.*)/.exec(note) ?? [];
  const watermark = /^\d{1,15}\.\w+$/.test(branch) ? parseWatermark(text) : undefined;
  return watermark && { branch, note, watermark, base: Number(base), added: Number(added), late };
}

/** Returns the serialized checkpoint for a new branch that has not read any items yet. */
export function openingNote(base: number, added: number): string {
  return `${base}:${added}:none:${base}:0`;
}

/**
 * Returns a branch's sequence number, which increases with each new branch of a key. A branch name consists of this
 * number, a dot, a checksum of the key's name and a random part.
 */
export function numberOf(branch: string): number {
  return Number.parseInt(branch, 10);
}

/** Returns the branch with the lowest sequence number, or "" if the list is empty. */
export function oldestOf(branches: readonly string[]): string {
  return branches.toSorted((one, other) => numberOf(one) - numberOf(other))[0] ?? "";
}

export interface Start {
  readonly watermark: Watermark;
  /**
   * The branch whose checkpoint and cursor prove that the centre has the items up to `watermark`. Undefined if the
   * centre has nothing from this copy of the key.
   */
  readonly branch: string | undefined;
}

/**
 * Returns the position from which to resume sending, by rule 3 above. If several branches reach the same position, it
 * prefers the one with less to resend, and then the one that has sent more items. The late samples of `own`, this
 * process's branch, are left to the next branch, because the range that a checkpoint records for them never shrinks.
 */
export function startOf(cursors: Cursors, checkpoints: readonly Checkpoint[], own?: string): Start {
  const count = Math.min(...checkpoints.map(({ base }) => base));
  let best: Start = { watermark: { through: nowhere, count, lost: 0 }, branch: undefined };
  for (const { branch, watermark: seen, late } of checkpoints) {
    const cursor = cursors.get(branch);
    if (cursor === undefined) continue;
    const lower = cursor.through <= seen.through ? cursor : seen;
    const hole = joined(
      [cursor.hole, lower.hole, branch === own ? undefined : late],
      lower.through,
    );
    const ahead = lower.through - best.watermark.through;
    const narrower = widthOf(best.watermark.hole) - widthOf(hole);
    if ((ahead || narrower || lower.count - best.watermark.count) > 0)
      best = { watermark: { ...lower, hole }, branch };
  }
  return best;
}

/**
 * Returns the newest branch that has already sent the whole range `hole`. By rule 3 above, the only samples of that
 * range missing at the centre are those that this branch's checkpoint has recorded as late.
 */
export function witnessOf(
  cursors: Cursors,
  checkpoints: readonly Checkpoint[],
  hole: Span,
): string | undefined {
  const covers = (watermark: Watermark | undefined): boolean =>
    watermark !== undefined && watermark.hole === undefined && watermark.through >= hole.to;
  return checkpoints
    .filter(({ branch, watermark }) => covers(watermark) && covers(cursors.get(branch)))
    .sort((one, other) => numberOf(other.branch) - numberOf(one.branch))[0]?.branch;
}

/**
 * Returns the smallest range that covers all `spans`, cut off at `through`, because later items will be sent anyway.
 */
function joined(spans: readonly (Span | undefined)[], through: Position): Span | undefined {
  let from = through + 1n;
  let to = nowhere;
  for (const span of spans) {
    if (span !== undefined && span.from < from) from = span.from;
    if (span !== undefined && span.to > to) to = span.to;
  }
  return from > through ? undefined : { from, to: to < through ? to : through };
}

function widthOf(span: Span | undefined): bigint {
  return span === undefined ? 0n : span.to - span.from + 1n;
}

/**
 * Returns the checkpoints to delete to make room for a new one. Resuming after a restore of the centre needs an old
 * checkpoint, so the oldest is kept, and the others are thinned out more the older they are. The checkpoint of the
 * branch `needed` is also kept, because the current resume position depends on it.
 */
export function surplusOf(
  checkpoints: readonly Checkpoint[],
  needed: string | undefined,
): Checkpoint[] {
  const kept = checkpoints.toSorted((one, other) => numberOf(one.branch) - numberOf(other.branch));
  const numberAt = (at: number): number => numberOf(kept.at(at)!.branch);
  const surplus: Checkpoint[] = [];
  while (kept.length >= checkpointsMax) {
    const gaps = kept.map(({ branch }, at) =>
      at === 0 || at === kept.length - 1 || branch === needed
        ? Infinity
        : (numberAt(at + 1) - numberAt(at - 1)) / (numberAt(-1) - numberAt(at) + 1),
    );
    surplus.push(...kept.splice(gaps.indexOf(Math.min(...gaps)), 1));
  }
  return surplus;
}

/** Ends the name of a branch that a job has created in order to skip items. The names of uplinks are hexadecimal. */
export const jumpSuffix = "j";

/** Whether an uplink has put any item of the key into a batch. */
export function hasSent(checkpoints: readonly Checkpoint[]): boolean {
  return checkpoints.some(
    ({ branch, base, watermark }) => watermark.count > base && !branch.endsWith(jumpSuffix),
  );
}
