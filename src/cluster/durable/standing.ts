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
export interface Ledger {
  /** The highest term that the node has promised, and to whom. */
  readonly term: number;
  readonly leaderId: string;
  /** The highest term that its files have had. Files that show a lower one have lost data. */
  readonly heldTerm: number;
  readonly members: Members;
}

export interface Standing extends Ledger {
  /** Null while it loads its files, and when they have lost data. */
  readonly position: Position | null;
  /** It loads nothing, and has the data of its position, if any, in memory. */
  readonly hasData: boolean;
  /** Its primary in the cluster; "": none. */
  readonly primaryId: string;
  /** Only for a leader: the offset at which its term began. */
  readonly start: number | null;
  readonly wantsToLeave: boolean;
}

export const noPosition: Position = { term: 0, offset: 0 };
export const newLedger: Ledger = {
  term: 0,
  leaderId: "",
  heldTerm: 0,
  members: { term: 0, version: 0, ids: [] },
};

export function isStarting({ position, hasData }: Standing): boolean {
  return position === null && !hasData;
}

export function compareMembers(left: Members, right: Members): number {
  return left.term - right.term || left.version - right.version;
}

/** `term,leader,heldTerm,term of the members,their version,id:id:...` */
export function ledgerText({ term, leaderId, heldTerm, members }: Ledger): string {
  return [term, leaderId, heldTerm, members.term, members.version, members.ids.join(":")].join();
}

/** The ledger, and then `;term,offset,hasData,primary,start,wantsToLeave`. Later releases may add parts after a `;`. */
export function standingText(standing: Standing): string {
  const { position, hasData, primaryId, start, wantsToLeave } = standing;
  const rest = [position?.term, position?.offset, +hasData, primaryId, start, +wantsToLeave];
  return `${ledgerText(standing)};${rest.join()}`;
}

const [count, id] = ["\\d{1,15}", "[0-9a-z]{40}"];
const idList = `${id}(?::${id}){2,${listedVotersMax - 1}}`;
const ledgerPattern = new RegExp(
  `^(${count}),(${id})?,(${count}),(${count}),(${count}),(${idList})?$`,
);
const restPattern = new RegExp(`^(?:(${count}),(${count})|,),([01]),(${id})?,(${count})?,([01])$`);

/** Returns undefined if the text is none. */
export function parseLedger(text: string): Ledger | undefined {
  const [, term, leaderId = "", heldTerm, listTerm, version, list] = ledgerPattern.exec(text) ?? [];
  const ids = list?.split(":") ?? [];
  if (term === undefined || new Set(ids).size < ids.length) return undefined;
  const members = { term: Number(listTerm), version: Number(version), ids };
  return { term: Number(term), leaderId, heldTerm: Number(heldTerm), members };
}

export function parseStanding(text: string): Standing | undefined {
  const [first = "", second = ""] = text.split(";");
  const ledger = parseLedger(first);
  const [, term, offset, hasData, primaryId = "", start, leaves] = restPattern.exec(second) ?? [];
  if (ledger === undefined || hasData === undefined) return undefined;
  return {
    ...ledger,
    position: term === undefined ? null : { term: Number(term), offset: Number(offset) },
    hasData: hasData === "1",
    primaryId,
    start: start === undefined ? null : Number(start),
    wantsToLeave: leaves === "1",
  };
}
