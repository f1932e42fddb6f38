/** What a node in the durable mode saves and shows to the others, and its text in nodes.conf and on the bus. */
import { listedVotersMax } from "../limits.ts";

/** Data that has the stream of this term's leader up to this offset. Term 0: it has followed no leader. */
export interface Position {
  readonly term: number;
  readonly offset: number;
}

/** The nodes whose majority counts. `term` is that of the leader that has made the list. No IDs: there is none yet. */
export interface Members {
  readonly term: number;
  readonly version: number;
  readonly ids: readonly string[];
}

/** What must be on disk before any other node learns of it. */
export interface HardState {
  /** The highest term in which the node has voted, and for whom. */
  readonly term: number;
  readonly votedFor: string;
  /** The highest term that its files have had. Files that show a lower one have lost data. */
  readonly heldTerm: number;
  readonly members: Members;
}

/** What a node repeats in its pings. */
export interface Status extends HardState {
  /** Null while it loads its files, and when they have lost data. */
  readonly position: Position | null;
  /** From this offset up to that of its position, the stream has only pings. Undefined: it may end with a write. */
  readonly quietFrom?: number | undefined;
  /** It loads nothing, and has the data of its position, if any, in memory. */
  readonly hasData: boolean;
  /** Its primary in the cluster; "": none. */
  readonly primaryId: string;
  /** Only for a leader: the offset at which its term began. */
  readonly start: number | null;
  readonly wantsToLeave: boolean;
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

export function compareMembers(left: Members, right: Members): number {
  return left.term - right.term || left.version - right.version;
}

/** `term,votedFor,heldTerm,term of the members,their version,id:id:...` */
export function hardStateText({ term, votedFor, heldTerm, members }: HardState): string {
  return [term, votedFor, heldTerm, members.term, members.version, members.ids.join(":")].join();
}

/**
 * The hard state, then `;term,offset,hasData,primary,start,wantsToLeave`, then `;quietFrom` if there is one.
 * A reader ignores parts that it does not know.
 */
export function statusText(status: Status): string {
  const { position, hasData, primaryId, start, wantsToLeave, quietFrom } = status;
  const rest = [position?.term, position?.offset, +hasData, primaryId, start, +wantsToLeave];
  return `${hardStateText(status)};${rest.join()}${quietFrom === undefined ? "" : `;${quietFrom}`}`;
}

const [count, id] = ["\\d{1,15}", "[0-9a-z]{40}"];
const idList = `${id}(?::${id}){2,${listedVotersMax - 1}}`;
const hardStatePattern = new RegExp(
  `^(${count}),(${id})?,(${count}),(${count}),(${count}),(${idList})?$`,
);
const restPattern = new RegExp(`^(?:(${count}),(${count})|,),([01]),(${id})?,(${count})?,([01])$`);
const countPattern = new RegExp(`^${count}$`);

/** Returns undefined if the text is none. */
export function parseHardState(text: string): HardState | undefined {
  const [, term, votedFor = "", heldTerm, listTerm, version, list] =
    hardStatePattern.exec(text) ?? [];
  const ids = list?.split(":") ?? [];
  if (term === undefined || new Set(ids).size < ids.length) return undefined;
  const members = { term: Number(listTerm), version: Number(version), ids };
  return { term: Number(term), votedFor, heldTerm: Number(heldTerm), members };
}

export function parseStatus(text: string): Status | undefined {
  const [first = "", second = "", third = ""] = text.split(";");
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
  };
}
