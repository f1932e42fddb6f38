/**
 * The state that a node in durable mode saves (`HardState`) and sends to its peers (`Status`), with the text formats
 * used in nodes.conf and on the bus.
 */
import { durableShardsMax, listedVotersMax } from "../limits.ts";
import { allSlots, type Holding, holdingText, noSlots, parseHolding } from "./holding.ts";

/**
 * How far a node's data has advanced: it includes the replication stream of the leader of `term`, up to `offset`. Term
 * 0 means that the node has never followed a leader.
 */
export interface Position {
  readonly term: number;
  readonly offset: number;
}

/**
 * The member list. A write is committed when a majority of `ids` has it on disk. `term` is the term of the leader that
 * created the list. `ids` is empty until there is a first list.
 */
export interface Members {
  readonly term: number;
  readonly version: number;
  readonly ids: readonly string[];
  /** The nodes whose majority elects leaders and stores this list. Undefined if the members do that. */
  readonly voterIds?: readonly string[];
  /** Undefined in a shard that has always had all slots. */
  readonly holding?: Holding;
}

/** Raft's persistent state. A change must be on disk before any other node learns of it. */
export interface HardState {
  /** The number of the shard (`shards.ts`). Undefined stands for 0. */
  readonly shard?: number;
  /** The highest term in which the node has voted, and for whom. */
  readonly term: number;
  readonly votedFor: string;
  /**
   * The highest term that the node's data files have ever reached. If they later show a lower term, they have lost
   * data.
   */
  readonly heldTerm: number;
  readonly members: Members;
}

/** Who leads the node's term, and that leader's round of read leases (`read-lease.ts`). */
export interface LeaseStatus {
  readonly leaderId: string;
  readonly round: number;
}

/** The durable-mode state that a node includes in each of its pings. */
export interface Status extends HardState {
  /** How far the node's data has advanced. Null while the node loads its files, and if the files have lost data. */
  readonly position: Position | null;
  /**
   * The replication stream contains only pings between this offset and `position.offset`. Undefined if the stream may
   * end with a write.
   */
  readonly quietFrom?: number | undefined;
  /** True if the node is not loading, and holds the data up to `position` in memory (if it has a position). */
  readonly hasData: boolean;
  /** The ID of the primary that the node supports, or "" if there is none. A witness supports one, too. */
  readonly primaryId: string;
  /** The offset at which the node's term as leader began. Null unless it is the leader. */
  readonly start: number | null;
  /** True if the node holds no copy of the shard, or has been told to give its copy up. */
  readonly wantsToLeave: boolean;
  /** Only in a site, once the node has heard the leader of its term. */
  readonly lease?: LeaseStatus | undefined;
}

export const noPosition: Position = { term: 0, offset: 0 };
export const newHardState: HardState = {
  term: 0,
  votedFor: "",
  heldTerm: 0,
  members: { term: 0, version: 0, ids: [] },
};

export function isStarting({ position, hasData }: Status): boolean {
  return position === null && !hasData;
}

export function canLead(status: Status | undefined): status is Status {
  return status?.hasData === true && status.position !== null;
}

/** Returns true if a node has become the leader between two of its statuses. */
export function hasWonTerm(before: Status | undefined, now: Status): boolean {
  if (before === undefined || now.start === null) return false;
  return now.term > before.term || (now.term === before.term && before.start === null);
}

export function holdingOf({ holding, ids }: Members): Holding {
  return holding ?? (ids.length > 0 ? allSlots : noSlots);
}

type Order = Pick<Members, "term" | "version">;

export function compareMembers(left: Order, right: Order): number {
  return left.term - right.term || left.version - right.version;
}

/**
 * Formats the hard state as `term,votedFor,heldTerm,members.term,members.version,id:id:...`. If the list has voters of
 * its own, their IDs follow after another comma. With several shards, `/shard` and `/holding` follow.
 */
export function hardStateText({ shard, term, votedFor, heldTerm, members }: HardState): string {
  const fields = [term, votedFor, heldTerm, members.term, members.version, members.ids.join(":")];
  if (members.voterIds !== undefined) fields.push(members.voterIds.join(":"));
  if (members.holding !== undefined)
    return `${fields.join()}/${shard ?? 0}/${holdingText(members.holding)}`;
  return shard === undefined ? fields.join() : `${fields.join()}/${shard}`;
}

/**
 * Formats a status: the hard state, then `;term,offset,hasData,primary,start,wantsToLeave`, then `;quietFrom` if that
 * is set, then `;leaderId,round` if `lease` is set. Parsers ignore further parts that they do not know.
 */
export function statusText(status: Status): string {
  const { position, hasData, primaryId, start, wantsToLeave, quietFrom, lease } = status;
  const rest = [position?.term, position?.offset, +hasData, primaryId, start, +wantsToLeave];
  const text = `${hardStateText(status)};${rest.join()}`;
  if (lease !== undefined) return `${text};${quietFrom ?? ""};${lease.leaderId},${lease.round}`;
  return quietFrom === undefined ? text : `${text};${quietFrom}`;
}

const count = "\\d{1,15}";
const id = "[0-9a-z]{40}";
const idList = `${id}(?::${id}){0,${listedVotersMax - 1}}`;
const hardStatePattern = new RegExp(
  `^(${count}),(${id})?,(${count}),(${count}),(${count}),(?:(${idList})(?:,(${idList}))?)?` +
    "(?:/(\\d{1,3})(?:/(.*))?)?$",
);
const restPattern = new RegExp(`^(?:(${count}),(${count})|,),([01]),(${id})?,(${count})?,([01])$`);
const countPattern = new RegExp(`^${count}$`);
const leasePattern = new RegExp(`^(${id}),(${count})$`);

/** Returns undefined if the text is not a valid hard state. */
export function parseHardState(text: string): HardState | undefined {
  const [, term, votedFor = "", heldTerm, listTerm, version, list, voters, number = 0, held] =
    hardStatePattern.exec(text) ?? [];
  const ids = list?.split(":") ?? [];
  const voterIds = voters?.split(":");
  const hasTwins = [ids, voterIds ?? []].some((each) => new Set(each).size < each.length);
  if (term === undefined || hasTwins) return undefined;
  const shard = Number(number);
  const holding = held === undefined ? undefined : parseHolding(held);
  if (shard >= durableShardsMax || (held !== undefined && holding === undefined)) return undefined;
  const order = { term: Number(listTerm), version: Number(version) };
  const members = { ...order, ids, ...(voterIds && { voterIds }), ...(holding && { holding }) };
  const terms = { term: Number(term), votedFor, heldTerm: Number(heldTerm) };
  return { ...(shard > 0 && { shard }), ...terms, members };
}

export function parseStatus(text: string): Status | undefined {
  const [first = "", second = "", third = "", fourth = ""] = text.split(";");
  const [, leaderId, round] = leasePattern.exec(fourth) ?? [];
  const hardState = parseHardState(first);
  const [, term, offset, hasData, primaryId = "", start, leaves] = restPattern.exec(second) ?? [];
  if (hardState === undefined || hasData === undefined) return undefined;
  return {
    ...hardState,
    position: term === undefined ? null : { term: Number(term), offset: Number(offset) },
    quietFrom: countPattern.test(third) ? Number(third) : undefined,
    hasData: hasData === "1",
    primaryId,
    start: start === undefined ? null : Number(start),
    wantsToLeave: leaves === "1",
    lease: leaderId === undefined ? undefined : { leaderId, round: Number(round) },
  };
}
