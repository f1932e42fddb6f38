/** Builds the replies of PUBSUB NUMSUB and PUBSUB SHARDNUMSUB. */
import { latin1Part } from "../../base/bytes/bytes.ts";
import type { Engine } from "../../engine/engine.ts";
import type { Topics } from "../pubsub/topics.ts";

/**
 * Maximum RESP overhead per channel, in addition to its name: two type bytes, two numbers of at most ten digits, and
 * three CRLFs.
 */
const itemBytesMax = 28;
const shortNameMax = 64;

/**
 * Encodes the reply to PUBSUB NUMSUB and SHARDNUMSUB directly from the arguments in the engine's memory. One call may
 * name every channel of a server. Objects for each name would take several times the processor time, and leave garbage
 * that a small machine has no memory for.
 */
export function listenerCountsReply(
  engine: Engine,
  topics: Pick<Topics<object>, "size" | "listenerCount">,
): Uint8Array {
  const argumentCount = engine.arguments.count;
  const memory = engine.memory.bytes;
  const reply = new Uint8Array(argumentCount * itemBytesMax + engine.arguments.totalBytes);
  let at = putNumber(reply, 0, 0x2a, 2 * (argumentCount - 2));
  for (let index = 2; index < argumentCount; index++) {
    const start = engine.arguments.addressOf(index);
    const end = start + engine.arguments.lengthOf(index);
    at = putNumber(reply, at, 0x24, end - start);
    if (end - start > shortNameMax) reply.set(memory.subarray(start, end), at);
    else for (let from = start, to = at; from < end;) reply[to++] = memory[from++] as number;
    at = putLineEnd(reply, at + end - start);
    const count = topics.size === 0 ? 0 : topics.listenerCount(latin1Part(memory, start, end));
    at = putNumber(reply, at, 0x3a, count);
  }
  return reply.subarray(0, at);
}

/** Writes a line with a type byte and a number. Returns the offset after it. */
function putNumber(target: Uint8Array, start: number, mark: number, value: number): number {
  let at = start;
  target[at++] = mark;
  let unit = 1;
  while (value / unit >= 10) unit *= 10;
  for (; unit >= 1; unit /= 10) target[at++] = 0x30 + (Math.floor(value / unit) % 10);
  return putLineEnd(target, at);
}

function putLineEnd(target: Uint8Array, at: number): number {
  target[at] = 0x0d;
  target[at + 1] = 0x0a;
  return at + 2;
}
