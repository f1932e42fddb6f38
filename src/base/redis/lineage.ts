/**
 * A lineage records the replication history from which a data set descends. The history gets a new replication ID
 * whenever a different process starts writing to it, while offsets keep counting up. Two nodes therefore have the same
 * data up to the offset at which their histories diverge. Replication compares lineages, and append-only files store
 * them.
 */

/** A replication ID, and a number of bytes of its stream. */
export interface StreamPoint {
  readonly replid: string;
  readonly offset: number;
}

export interface Lineage extends StreamPoint {
  /**
   * The earlier IDs, the oldest first, each with the offset at which its successor began to write. Only the first ones
   * may be missing: with a gap, or a point that is too early, two histories would seem to part earlier than they do.
   */
  readonly ancestors: readonly StreamPoint[];
}

/** A node that has missed more changes of the primary gets all data. */
export const ancestorsMax = 16;

/** Returns the offset up to which both have the same stream; -1 if they are not known to be related. */
export function commonOffset(one: Lineage, other: Lineage): number {
  let common = -1;
  for (const own of [one, ...one.ancestors]) {
    for (const { replid, offset } of [other, ...other.ancestors])
      if (replid === own.replid) common = Math.max(common, Math.min(offset, own.offset));
  }
  return Math.min(common, one.offset, other.offset);
}

/** Returns the ancestors of a history that begins at this point. */
export function ancestorsAfter({ replid, offset, ancestors }: Lineage): StreamPoint[] {
  const reached = ancestors.map((each) => ({ ...each, offset: Math.min(each.offset, offset) }));
  return [...reached, { replid, offset }].slice(-ancestorsMax);
}

/** Wherever ancestors are sent or stored, one more offset goes with them. */
export interface Descent {
  readonly offset: number;
  readonly ancestors: readonly StreamPoint[];
}

/** `<offset>/<ID>=<offset>/<ID>=<offset>...` */
export function descentText({ offset, ancestors }: Descent): string {
  return [offset, ...ancestors.map((each) => `${each.replid}=${each.offset}`)].join("/");
}

const descentPattern = new RegExp(`^\\d{1,15}(?:/[0-9a-f]{40}=\\d{1,15}){0,${ancestorsMax}}$`);

/** Returns undefined if the text is none. */
export function parseDescent(text: string | undefined): Descent | undefined {
  if (text === undefined || !descentPattern.test(text)) return undefined;
  const [offset, ...rest] = text.split("/");
  const ancestors = rest.map((each) => ({
    replid: each.slice(0, 40),
    offset: Number(each.slice(41)),
  }));
  return { offset: Number(offset), ancestors };
}

/** `<ID>-<offset>/<ID>-<offset>...`, the own point first. Clients split the values of INFO at `,`, `=` and `:`. */
export function lineageInfoText(lineage: Lineage): string {
  return [lineage, ...lineage.ancestors]
    .map(({ replid, offset }) => `${replid}-${offset}`)
    .join("/");
}

/** Reads the result of `lineageInfoText`. Returns undefined for any other text. */
export function parseLineageInfo(text: string | undefined): Lineage | undefined {
  const [, replid = "", rest] = /^(\w+)-(.+)$/.exec(text ?? "") ?? [];
  const descent = parseDescent(rest?.replaceAll("-", "="));
  return descent && { replid, ...descent };
}
