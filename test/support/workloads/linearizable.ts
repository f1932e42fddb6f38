/**
 * Checks a history for linearizability. Each write to the object raises its version by one, and each reply tells a version:
 * the length of a list, or the number in a register's value. That fixes the only possible order, so no search is needed.
 */

export interface Operation {
  readonly who: string;
  readonly beganMs: number;
  /** Infinity if no reply has come. Such a write may take effect at any later time. */
  readonly endedMs: number;
  /** The version that it has seen, or made. */
  readonly version: number;
  readonly writes: boolean;
  /** The value of that version, if it is known. No two writes have the same one. */
  readonly value?: string;
}

const describe = ({ who, beganMs, endedMs, version, writes, value = "" }: Operation): string =>
  `${who} ${writes ? "made" : "saw"} version ${version} ${value} in ${beganMs.toFixed(1)}..${endedMs.toFixed(1)}`;

/** Returns the contradictions. A write without a reply counts only if its value was seen. */
export function contradictions(history: readonly Operation[]): string[] {
  const found: string[] = [];
  const answered = history.filter(({ endedMs }) => endedMs < Infinity);
  const seen = new Set(answered.flatMap(({ value }) => value ?? []));
  const effective = history.filter(({ endedMs, value }) => endedMs < Infinity || seen.has(value));
  const contradict = (one: Operation, other: Operation) =>
    found.push(`${describe(one)}, but ${describe(other)}`);
  for (const same of Map.groupBy(effective, ({ version }) => version).values()) {
    const [write, second] = same.filter(({ writes }) => writes);
    if (second) contradict(write, second);
    const unwritten = same.find(({ value, version }) => value !== undefined && version > 0);
    if (unwritten && !write) found.push(`${describe(unwritten)}, which nobody has written`);
    const valued = same.filter(({ value }) => value !== undefined);
    const other = valued.find(({ value }) => value !== valued[0].value);
    if (other) contradict(valued[0], other);
  }
  const byEnd = answered.toSorted((left, right) => left.endedMs - right.endedMs);
  let [next, latest]: [number, Operation?] = [0];
  for (const each of effective.toSorted((left, right) => left.beganMs - right.beganMs)) {
    for (; byEnd[next]?.endedMs < each.beganMs; next++)
      if (byEnd[next].version > (latest?.version ?? -1)) latest = byEnd[next];
    if (latest && each.version - Number(each.writes) < latest.version) contradict(latest, each);
  }
  return found;
}

/** An answered RPUSH of `pushed`, LLEN, or LRANGE of the list's end. */
export interface ListCall extends Pick<Operation, "who" | "beganMs" | "endedMs"> {
  readonly reply: number | readonly string[];
  readonly pushed: string | false;
}

/** `list` was read after all these calls. Its values are unique, so each reply names one of its prefixes. */
export function listContradictions(calls: readonly ListCall[], list: readonly string[]): string[] {
  const ends = new Map(list.map((value, at) => [value, at + 1]));
  const found: string[] = [];
  const history = calls.map(({ reply, pushed, ...call }) => {
    const isLength = typeof reply === "number";
    const version = isLength ? reply : (ends.get(reply.at(-1)) ?? 0);
    const shown = isLength ? (pushed ? [pushed] : []) : reply;
    const fits = String(list.slice(Math.max(0, version - shown.length), version)) === String(shown);
    const operation = { ...call, version, writes: pushed !== false };
    if (!fits || version > list.length)
      found.push(`${describe(operation)}, which the list never was`);
    return operation;
  });
  return [...found, ...contradictions(history)];
}
