/**
 * Encodes and parses the messages of a data comparison. They travel as extra arguments of two existing commands.
 * Servers that do not know these arguments ignore them without replying, so Redis and Valkey can be
 * in the same shard:
 *
 *   in the stream    REPLCONF GETACK * compare1 <order or result>
 *   from a replica   REPLCONF ACK - compare1 <answer>
 *
 * Like pings, these messages are never written to an append-only file.
 */
import { SLOT_COUNT } from "../../base/redis/hash-slot.ts";
import { type Digest, LISTING_BYTES_MAX, SUMS_BYTES } from "./digest.ts";

/**
 * The capability that replicas announce if they support comparisons. Increase its version number whenever the messages
 * or the engine's hashes change.
 */
export const COMPARISON_CAPABILITY = "compare1";

/**
 * The primary's request that each node compute a digest of its data as of this message's position in the replication
 * stream.
 */
export interface Order {
  readonly kind: "order";
  readonly roundId: string;
  /** The primary's wall clock time. */
  readonly timeMs: number;
  readonly listedBuckets: readonly number[];
  /**
   * Bitmap of the slots that the primary serves. Only these are compared, because each node deletes the keys of other
   * slots at its own pace.
   */
  readonly slots: string;
}

export interface Result {
  readonly kind: "result";
  readonly roundId: string;
  readonly timeMs: number;
  /** The IDs of the nodes, grouped by equal data. The primary's group is the first. */
  readonly versions: readonly (readonly string[])[];
  /** The node ID of the replica that must be repaired by a full sync, if any. */
  readonly repairedId: string | undefined;
}

export interface Answer {
  readonly roundId: string;
  readonly nodeId: string;
  /**
   * Whether this node may be repaired by a full sync. False if it was already repaired within the last day, or if an
   * earlier difference is waiting for the operator to resolve it.
   */
  readonly acceptsCopy: boolean;
  /**
   * The digest, or the reason why there is none: "busy" if the node had to take a snapshot for another purpose, "off"
   * if comparisons are disabled in its configuration.
   */
  readonly digest: Digest | "busy" | "off";
}

export function streamCommand(message: Order | Result): string[] {
  const rest =
    message.kind === "order"
      ? `${message.listedBuckets.join()} ${message.slots}`
      : `${message.repairedId ?? ""} ${message.versions.map((ids) => ids.join()).join("/")}`;
  const text = `${message.kind} ${message.roundId} ${message.timeMs} ${rest}`;
  return ["REPLCONF", "GETACK", "*", COMPARISON_CAPABILITY, text];
}

export function parseStreamMessage(text: string): Order | Result | undefined {
  const [head = "", kind, roundId = "", time, word = ""] =
    /^(order|result) (\w{1,40}) (-?\d{1,16}) ([\w,]{0,200}) /.exec(text) ?? [];
  const rest = text.slice(head.length);
  const timeMs = Number(time);
  if (kind === "order" && rest.length === SLOT_COUNT / 8) {
    const listedBuckets = word === "" ? [] : word.split(",").map(Number);
    return { kind, roundId, timeMs, listedBuckets, slots: rest };
  }
  if (kind !== "result" || !/^[\w,/]{1,65535}$/.test(rest)) return undefined;
  const versions = rest.split("/").map((ids) => ids.split(","));
  return { kind, roundId, timeMs, versions, repairedId: word || undefined };
}

export function answerCommand({ roundId, nodeId, acceptsCopy, digest }: Answer): string[] {
  const rest =
    typeof digest === "string"
      ? `${digest} `
      : `${digest.functions} ${digest.sums}${digest.listing}`;
  const text = `${roundId} ${nodeId} ${Number(acceptsCopy)} ${rest}`;
  return ["REPLCONF", "ACK", "-", COMPARISON_CAPABILITY, text];
}

export function parseAnswer(text: string): Answer | undefined {
  const [head, roundId = "", nodeId = "", flag, word = ""] =
    /^(\w{1,40}) (\w{1,40}) ([01]) (\w{1,40}) /.exec(text) ?? [];
  if (head === undefined) return undefined;
  const sender = { roundId, nodeId, acceptsCopy: flag === "1" };
  if (word === "busy" || word === "off") return { ...sender, digest: word };
  const sums = text.slice(head.length, head.length + SUMS_BYTES);
  const listing = text.slice(head.length + SUMS_BYTES);
  if (sums.length < SUMS_BYTES || listing.length > LISTING_BYTES_MAX) return undefined;
  return { ...sender, digest: { sums, listing, functions: word } };
}
