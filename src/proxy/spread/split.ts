/**
 * Splits MGET, JSON.MGET, MSET, DEL, UNLINK, EXISTS, TOUCH and TS.MADD when their keys are in several slots, and merges
 * the replies.
 */
import { ByteSink } from "../../base/bytes/byte-sink.ts";
import { latin1, latin1Part } from "../../base/bytes/bytes.ts";
import { type Call, callOf, isErrorBytes, tooLong } from "./call.ts";
import type { Request } from "./request.ts";
import type { Rule } from "./rules.ts";

/** The client, as a split command sees it. */
export interface Joining {
  readonly replyBytesMax: number;
  /** Bytes of a reply that still lacks parts. */
  joinedBytes: number;
  output(bytes: Uint8Array, start: number, end: number): void;
}

/** Returns the index after the keys and their values. JSON.MGET has its path there. */
function endOfKeys({ range }: Rule["row"], request: Request): number {
  return request.count + 1 + range.last;
}

/** Returns false for a command of one slot, which stays whole and atomic. */
export function needsSplit({ row }: Rule, request: Request): boolean {
  const { step } = row.range;
  const end = endOfKeys(row, request);
  if (end <= 1 + step) return false;
  const slot = request.slotOf(1);
  for (let at = 1 + step; at < end; at += step) if (request.slotOf(at) !== slot) return true;
  return false;
}

/**
 * Returns the parts of the command, which are made one by one as the pipeline has room. The client gets the reply for the
 * whole: the first error, if a part has failed. The other parts run all the same.
 */
export function* split(
  { row, writes }: Rule,
  request: Request,
  client: Joining,
  nowMs: number,
): Generator<Call, void> {
  if ((request.count - 1) % row.range.step !== 0) {
    // An owner would see the slots first. Given only the key without a value, it says what is wrong.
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
    const call = callOf([name, ...words, ...path], slot, writes);
    // A part that does not mark its key stays in order with all calls of its slot.
    if (step === 1 && path.length === 0) {
      call.keyEnd = call.end - 2;
      call.keyStart = call.keyEnd - (words[0] as Uint8Array).length;
    }
    call.collect = collect;
    yield call;
  }
}

/** A part with several keys would have to wait while their slot is being moved. */
function* singleKeys(request: Request, end: number): Generator<[number, Uint8Array[]], void> {
  for (let at = 1; at < end; at++) yield [request.slotOf(at), [request.word(at)]];
}

/** As on a single server, each `*` of the command is the same time. */
function* singleSamples(request: Request, nowMs: number): Generator<[number, Uint8Array[]], void> {
  const now = latin1(String(Math.floor(nowMs)));
  for (let at = 1; at < request.count; at += 3) {
    const time = request.text(at + 1) === "*" ? now : request.word(at + 1);
    yield [request.slotOf(at), [request.word(at), time, request.word(at + 2)]];
  }
}

/** Keys with the same hash tag still change together. */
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

/** Returns the function that takes the replies of the parts, in their order. */
function joiner(name: string, count: number, client: Joining): (reply: Uint8Array) => void {
  const hasValues = name === "mget" || name === "json.mget" || name === "ts.madd";
  let values = hasValues ? new ByteSink() : undefined;
  values?.append(`*${count}\r\n`);
  let left = count;
  let total = 0;
  let failure: Uint8Array | undefined;
  return (reply) => {
    // TS.MADD has a place for the error of each sample.
    if (isErrorBytes(reply) && name === "ts.madd") values?.append(reply);
    else if (isErrorBytes(reply)) failure ??= reply;
    else if (!hasValues) total += Number(latin1Part(reply, 1, reply.length - 2));
    else if ((values?.length ?? 0) + reply.length > client.replyBytesMax)
      failure ??= tooLong(client.replyBytesMax);
    else values?.appendPart(reply, oneValueHeader.length, reply.length);
    if (failure !== undefined) values = undefined;
    client.joinedBytes = --left > 0 ? (values?.length ?? 0) : 0;
    if (left > 0) return;
    const whole = failure ?? values?.bytes() ?? (name === "mset" ? reply : latin1(`:${total}\r\n`));
    client.output(whole, 0, whole.length);
  };
}

const oneValueHeader = "*1\r\n";
