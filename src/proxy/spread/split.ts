/**
 * Splits MGET, JSON.MGET, MSET, DEL, UNLINK, EXISTS, TOUCH and TS.MADD when their keys are in several slots, and merges
 * the replies.
 */
import { replyTooLarge } from "../../../assembly/abi.ts";
import { ByteSink } from "../../base/bytes/byte-sink.ts";
import { latin1, latin1Part } from "../../base/bytes/bytes.ts";
import { Call, callOf, errorBytes, isErrorBytes, tooLong } from "./call.ts";
import { type Request, requestOf } from "./request.ts";
import type { Rule } from "./rules.ts";

/** The part of a client that is needed to merge and send the reply to a split command. */
export interface Joining {
  readonly replyBytesMax: number;
  /** Size of the partly merged reply, while some parts have not been answered yet. */
  joinedBytes: number;
  /** Returns false if the node has no memory for a merged reply of this size. */
  hasRoomToJoin(bytes: number): boolean;
  /** Reports that a merged reply of this size is no longer needed. */
  noteGarbage(bytes: number): void;
  output(bytes: Uint8Array, start: number, end: number): void;
}

/** Returns the index just past the keys and their values. For JSON.MGET, that is the index of the path argument. */
function endOfKeys({ range }: Rule["row"], request: Request): number {
  return request.count + 1 + range.last;
}

/** Returns true if the command's keys span slots. A command within one slot is not split, and so stays atomic. */
export function needsSplit({ row }: Rule, request: Request): boolean {
  const { step } = row.range;
  const end = endOfKeys(row, request);
  if (end <= 1 + step) return false;
  const slot = request.slotOf(1);
  for (let at = 1 + step; at < end; at += step) if (request.slotOf(at) !== slot) return true;
  return false;
}

/**
 * Yields the parts of the command one at a time, as the pipeline has room for them. The client receives one merged
 * reply. If a part fails, that reply is the first error (TS.MADD reports errors per sample), but the other parts still
 * run.
 */
export function* split(
  { row, writes }: Rule,
  request: Request,
  client: Joining,
  nowMs: number,
): Generator<Call, void> {
  if ((request.count - 1) % row.range.step !== 0) {
    // The number of arguments is wrong, but an owner would report CROSSSLOT first. Send only the first key, without a
    // value, to get the right error.
    yield callOf([request.word(0), request.word(1)], request.slotOf(1));
    return;
  }
  const { step } = row.range;
  const slots = row.name === "mset" ? pairsBySlot(request) : undefined;
  const end = endOfKeys(row, request);
  const path = end < request.count ? [request.word(end)] : [];
  const count = slots?.size ?? (end - 1) / step;
  const collect = joiner(row.name, count, client);
  const name = request.word(0);
  const single = row.name === "ts.madd" ? singleSamples(request, nowMs) : singleKeys(request, end);
  for (const [slot, words] of slots ?? single) {
    const part = requestOf([name, ...words, ...path]);
    const call = new Call(part.bytes, part.start, part.end, slot, writes);
    // A part with several keys is kept in order with all calls for its slot.
    if (words.length === step) {
      call.keyStart = part.startOf(1);
      call.keyEnd = part.endOf(1);
    }
    call.collect = collect;
    yield call;
  }
}

/** Yields one part per key, because a part with several keys would have to wait while their slot is migrating. */
function* singleKeys(request: Request, end: number): Generator<[number, Uint8Array[]], void> {
  for (let at = 1; at < end; at++) yield [request.slotOf(at), [request.word(at)]];
}

/**
 * Yields one part per sample of a TS.MADD. As on a standalone server, every `*` in the command becomes the same
 * timestamp.
 */
function* singleSamples(request: Request, nowMs: number): Generator<[number, Uint8Array[]], void> {
  const now = latin1(String(Math.floor(nowMs)));
  for (let at = 1; at < request.count; at += 3) {
    const time = request.text(at + 1) === "*" ? now : request.word(at + 1);
    yield [request.slotOf(at), [request.word(at), time, request.word(at + 2)]];
  }
}

/** Groups the key-value pairs of an MSET by slot, so that keys with the same hash tag are still set atomically. */
function pairsBySlot(request: Request): Map<number, Uint8Array[]> {
  const slots = new Map<number, Uint8Array[]>();
  for (let at = 1; at < request.count; at += 2) {
    const slot = request.slotOf(at);
    const words = slots.get(slot) ?? [];
    words.push(request.word(at), request.word(at + 1));
    slots.set(slot, words);
  }
  return slots;
}

/**
 * Returns a callback that receives the replies to the parts in order, and outputs the merged reply after the last one.
 */
function joiner(name: string, count: number, client: Joining): (reply: Uint8Array) => void {
  const hasValues = name === "mget" || name === "json.mget" || name === "ts.madd";
  let values = hasValues ? new ByteSink() : undefined;
  values?.append(`*${count}\r\n`);
  let left = count;
  let total = 0;
  let failure: Uint8Array | undefined;
  return (reply) => {
    // TS.MADD reports each sample's error as an element of its array reply.
    if (isErrorBytes(reply) && name === "ts.madd") values?.append(reply);
    else if (isErrorBytes(reply)) failure ??= reply;
    else if (!hasValues) total += Number(latin1Part(reply, 1, reply.length - 2));
    else if ((values?.length ?? 0) + reply.length > client.replyBytesMax)
      failure ??= tooLong(client.replyBytesMax);
    else if (!client.hasRoomToJoin((values?.length ?? 0) + reply.length))
      failure ??= errorBytes(replyTooLarge);
    else values?.appendPart(reply, oneValueHeader.length, reply.length);
    if (values !== undefined && (failure !== undefined || left === 1))
      client.noteGarbage(values.length);
    if (failure !== undefined) values = undefined;
    client.joinedBytes = --left > 0 ? (values?.length ?? 0) : 0;
    if (left > 0) return;
    const whole = failure ?? values?.bytes() ?? (name === "mset" ? reply : latin1(`:${total}\r\n`));
    client.output(whole, 0, whole.length);
  };
}

const oneValueHeader = "*1\r\n";
