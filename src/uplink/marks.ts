/**
 * Where an uplink continues with a key. Either end may lose its last writes or return to an older copy, so neither is
 * believed alone:
 *
 *   branch    one process's run over one unbroken history of the key, with a random name
 *   stamp     at the site, with the key: "this copy is the one that the branch has read, up to this position"
 *   cursor    at the centre, for each branch: "all that the branch has read up to this position is here"
 *
 * 1. A stamp is written before its items are sent, and a cursor in one step with them.
 * 2. A stamp is replicated and saved with the items, so a copy that has lost items has lost their stamp, too. A key that
 *    was created again has none. Where the stamps are beside a stream, `stream.ts` checks that they still describe it.
 * 3. So the centre has this copy up to the lower of a branch's two positions. The branch with the highest one decides.
 * 4. A process extends only its own branch, and only while the stamp is as it has left it. So no name covers two histories.
 * 5. By rule 1, a branch that writes to the centre now, and has no stamp here, reads another site's key. The site that
 *    notices this first names the branch at the centre, and the site that has its stamp stops. A branch that wrote before our start
 *    is named, too. If it was our own, before a restore, nobody has its stamp, and nobody stops.
 *
 * In a time series, a stamp also has the span of the samples that were written late. Until they are sent, it is a hole.
 */

/** The time of a sample, or the ID of an entry as one number. */
export type Position = bigint;
/** Before the first item. */
export const nowhere: Position = -1n;

/** Both ends are included. */
export interface Span {
  readonly from: Position;
  readonly to: Position;
}

export interface Mark {
  readonly through: Position;
  /** How many items the key had been given up to there, and how many of them were gone before they were sent. */
  readonly count: number;
  readonly lost: number;
  /** The items in this span before `through` must be sent again. */
  readonly hole?: Span | undefined;
}

export interface Stamp {
  readonly branch: string;
  /** The mark as it is stored. */
  readonly note: string;
  readonly mark: Mark;
  /** How many items were gone before an uplink first saw the key. They do not count as lost. */
  readonly base: number;
  /** How many items the key had been given when the stamp was written. */
  readonly added: number;
  /** Has the samples that were written late since the branch was opened. */
  readonly late: Span | undefined;
}

/** By branch. */
export type Cursors = ReadonlyMap<string, Mark>;

/** Of one key. Each reading of the key lists them all, so they are few. */
export const stampsMax = 12;

/** Takes a time, an entry's ID or "none". */
export function parsePosition(text: string): Position {
  if (text === "none") return nowhere;
  const dash = text.indexOf("-");
  if (dash < 0) return BigInt(text);
  return (BigInt(text.slice(0, dash)) << 64n) | BigInt(text.slice(dash + 1));
}

/** `through:count:lost`, and the two ends of a hole. */
export function markText(mark: Mark, textOf: (position: Position) => string): string {
  const { through, count, lost, hole } = mark;
  const text = `${through === nowhere ? "none" : textOf(through)}:${count}:${lost}`;
  return hole === undefined ? text : `${text}:${textOf(hole.from)}:${textOf(hole.to)}`;
}

const markPattern =
  /^(none|\d{1,20}(?:-\d{1,20})?):(\d{1,15}):(\d{1,15})(?::(\d{1,20}):(\d{1,20}))?$/;

/** Returns undefined for a text that someone else has written. Ignoring it can only repeat items. */
export function parseMark(text: string): Mark | undefined {
  const [, through, count, lost, from, to] = markPattern.exec(text) ?? [];
  if (through === undefined) return undefined;
  const hole = from && to ? { from: BigInt(from), to: BigInt(to) } : undefined;
  return { through: parsePosition(through), count: Number(count), lost: Number(lost), hole };
}

/** A note is `base:added:mark`. */
export function parseStamp(branch: string, note: string, late?: Span): Stamp | undefined {
  const [, base, added, text = ""] = /^(\d{1,15}):(\d{1,15}):(.*)/.exec(note) ?? [];
  const mark = /^\d{1,15}\.\w+$/.test(branch) ? parseMark(text) : undefined;
  return mark && { branch, note, mark, base: Number(base), added: Number(added), late };
}

/** Returns the note of a stamp that has read nothing yet. */
export function openingNote(base: number, added: number): string {
  return `${base}:${added}:none:${base}:0`;
}

/** A branch is named `number.` with a tag of the key's name and a random part. The numbers of a key's branches grow. */
export function numberOf(branch: string): number {
  return Number.parseInt(branch, 10);
}

/** Returns "" if there is none. */
export function oldestOf(branches: readonly string[]): string {
  return branches.toSorted((one, other) => numberOf(one) - numberOf(other))[0] ?? "";
}

export interface Start {
  readonly mark: Mark;
  /** The branch that proves it. Undefined: the centre has nothing of this copy. */
  readonly branch: string | undefined;
}

/**
 * Applies rule 3. Of equal branches, the one with less to repeat wins, and then the one that has sent more.
 * The late samples of `own` are left for the next branch, because their span never shrinks.
 */
export function startOf(cursors: Cursors, stamps: readonly Stamp[], own?: string): Start {
  const count = Math.min(...stamps.map(({ base }) => base));
  let best: Start = { mark: { through: nowhere, count, lost: 0 }, branch: undefined };
  for (const { branch, mark: seen, late } of stamps) {
    const cursor = cursors.get(branch);
    if (cursor === undefined) continue;
    const lower = cursor.through <= seen.through ? cursor : seen;
    const hole = joined(
      [cursor.hole, lower.hole, branch === own ? undefined : late],
      lower.through,
    );
    const ahead = lower.through - best.mark.through;
    const narrower = widthOf(best.mark.hole) - widthOf(hole);
    if ((ahead || narrower || lower.count - best.mark.count) > 0)
      best = { mark: { ...lower, hole }, branch };
  }
  return best;
}

/**
 * Returns the newest branch that has sent the whole range of this hole. By rule 3, the centre lacks only those samples in it
 * that the branch's stamp has recorded as late.
 */
export function witnessOf(
  cursors: Cursors,
  stamps: readonly Stamp[],
  hole: Span,
): string | undefined {
  const covers = (mark: Mark | undefined): boolean =>
    mark !== undefined && mark.hole === undefined && mark.through >= hole.to;
  return stamps
    .filter(({ branch, mark }) => covers(mark) && covers(cursors.get(branch)))
    .sort((one, other) => numberOf(other.branch) - numberOf(one.branch))[0]?.branch;
}

/** Returns the smallest span with all, without what follows `through`: that is sent anyway. */
function joined(spans: readonly (Span | undefined)[], through: Position): Span | undefined {
  let [from, to] = [through + 1n, nowhere];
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
 * Returns the stamps to delete, so that there is room for another. A centre that is restored needs an old one. So the
 * oldest stays, and the others are thinned out with their age. `needed` proves the present start.
 */
export function surplusOf(stamps: readonly Stamp[], needed: string | undefined): Stamp[] {
  const kept = stamps.toSorted((one, other) => numberOf(one.branch) - numberOf(other.branch));
  const numberAt = (at: number): number => numberOf(kept.at(at)!.branch);
  const surplus: Stamp[] = [];
  while (kept.length >= stampsMax) {
    const gaps = kept.map(({ branch }, at) =>
      at === 0 || at === kept.length - 1 || branch === needed
        ? Infinity
        : (numberAt(at + 1) - numberAt(at - 1)) / (numberAt(-1) - numberAt(at) + 1),
    );
    surplus.push(...kept.splice(gaps.indexOf(Math.min(...gaps)), 1));
  }
  return surplus;
}
