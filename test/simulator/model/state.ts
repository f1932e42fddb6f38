/** The state of the model in `shard.ts`: one shard, on up to three boxes. States are never changed in place. */

/** Who votes, and whose copies count. Lists are ordered by term, and then by version. */
export interface List {
  readonly term: number;
  readonly version: number;
  readonly voters: readonly number[];
  readonly members: readonly number[];
}

/** Each term begins with an entry that is no write. It stands for the offset at which a leader's stream begins. */
export interface Entry {
  readonly term: number;
  /** Tells the entries of two leaders apart, should a term ever have two. */
  readonly leaderId: number;
  readonly isWrite: boolean;
}

export type Log = readonly Entry[];

export interface Candidate {
  readonly kind: "candidate";
  /** The boxes that have voted for it, and those of them whose copies are whole and not ahead of its own. */
  readonly votes: readonly number[];
  readonly covered: readonly number[];
}

export interface Leader {
  readonly kind: "leader";
  /** The boxes that have saved its latest list. */
  readonly savedBy: readonly number[];
  /** The members of its last list that a majority of the voters has saved. Undefined before the first one. */
  readonly storedMembers: readonly number[] | undefined;
  /** For each box, the number of entries that it has acknowledged in this term. */
  readonly acknowledged: readonly number[];
  readonly confirmedCount: number;
}

export interface Box {
  /** The term and the list are always on disk. */
  readonly term: number;
  readonly list: List;
  readonly log: Log;
  /** The number of entries that survive a crash. */
  readonly syncedCount: number;
  /** False from when the box has noticed that its files are damaged, until it has a new copy. */
  readonly isWhole: boolean;
  readonly role: { readonly kind: "follower" } | Candidate | Leader;
}

/** How often each event may still happen. */
export interface Budget {
  readonly elections: number;
  readonly writes: number;
  readonly changes: number;
  readonly damages: number;
}

export interface State {
  readonly boxes: readonly Box[];
  readonly left: Budget;
  /** What clients have been told. No box reads it. */
  readonly confirmed: Log;
  /** Two confirmed logs have parted, and whether that has cost a write. */
  readonly hasParted: boolean;
  readonly hasLostWrite: boolean;
}

export function withBox(state: State, id: number, change: Partial<Box>): State {
  return { ...state, boxes: state.boxes.with(id, { ...state.boxes[id], ...change }) };
}

export function spend(state: State, event: keyof Budget): State {
  return { ...state, left: { ...state.left, [event]: state.left[event] - 1 } };
}

export function withId(ids: readonly number[], id: number): readonly number[] {
  return ids.includes(id) ? ids : [...ids, id].sort();
}

export function isNewer(list: List, other: List): boolean {
  return (list.term - other.term || list.version - other.version) > 0;
}

/** Returns the number of entries with which both logs begin. */
export function commonCount(left: Log, right: Log): number {
  const differing = left.findIndex(
    ({ term, leaderId }, at) => term !== right[at]?.term || leaderId !== right[at].leaderId,
  );
  return differing < 0 ? left.length : differing;
}

export function keyOf({ boxes, left, confirmed }: State): string {
  const budget = `${left.elections}${left.writes}${left.changes}${left.damages}`;
  const keys = boxes.map((box) => boxKeys.getOrInsertComputed(box, boxKey));
  return [budget, logKey(confirmed), ...keys].join("|");
}

/** Most steps leave most boxes as they are. */
const boxKeys = new WeakMap<Box, string>();

function boxKey({ term, list, log, syncedCount, isWhole, role }: Box): string {
  const listKey = `${list.term}${list.version}${bitsOf(list.voters)}${bitsOf(list.members)}`;
  return `${term}${listKey}${syncedCount}${Number(isWhole)}${logKey(log)}${roleKey(role)}`;
}

function roleKey(role: Box["role"]): string {
  if (role.kind === "follower") return "";
  if (role.kind === "candidate") return `C${bitsOf(role.votes)}${bitsOf(role.covered)}`;
  const { savedBy, storedMembers = [], acknowledged, confirmedCount } = role;
  return `L${bitsOf(savedBy)}${bitsOf(storedMembers)}${acknowledged.join("")}${confirmedCount}`;
}

/** One character for each entry. */
function logKey(log: Log): string {
  const codes = log.map(({ term, leaderId, isWrite }) => 8 * term + 2 * leaderId + Number(isWrite));
  return String.fromCharCode(...codes.map((code) => 0x80 + code));
}

function bitsOf(ids: readonly number[]): number {
  return ids.reduce((bits, id) => bits | (1 << id), 0);
}
