/**
 * Writes the pending entries of a stream as XCLAIM and XNACK commands. A file lists their times and counts for the
 * whole group, sorted by ID, and then the IDs of each consumer. To join both in bounded memory, this holds one section
 * of the group's list at a time, and reads the consumers again for each section.
 */
import { freeBuffer } from "../../base/bytes/bytes.ts";
import { RdbDamage, RdbType, STREAM_ID_BYTES } from "../rdb/format.ts";
import { joined, type RdbInput } from "../rdb/input.ts";
import { skipConsumerTimes, skipPending } from "../rdb/skip.ts";
import type { CommandOutput, Writing } from "./command-output.ts";

const SECTION_ENTRIES = 65_536;
/**
 * An entry of a section has its ID, the time of its last delivery, the number of deliveries, and whether a list has
 * named it.
 */
const TIME_OFFSET = STREAM_ID_BYTES;
const COUNT_OFFSET = TIME_OFFSET + 8;
const NAMED_OFFSET = COUNT_OFFSET + 8;
const ENTRY_BYTES = NAMED_OFFSET + 1;
const IDS_PER_READ = 4096;
/** The repetition also applies to an entry that no longer exists: see `writeForce` in `assembly/rewrite/stream.ts`. */
const force = ["FORCE", "FORCE"];

/** The input stands before the groups, which exist on the server with all their consumers. */
export function* writePending(
  input: RdbInput,
  type: number,
  output: CommandOutput,
  sectionEntries = SECTION_ENTRIES,
): Writing {
  const buffer = Buffer.alloc(sectionEntries * ENTRY_BYTES);
  for (let groups = input.length(); groups > 0; groups--) {
    const group = joined(input.string());
    input.skipLengths(3);
    const listStart = input.position;
    skipPending(input);
    const consumersStart = input.position;
    input.seek(listStart);
    let left = input.length();
    const total = left;
    const lastId = Buffer.alloc(STREAM_ID_BYTES);
    let sectionStart = input.position;
    let releasedStart = 0;
    do {
      const count = Math.min(left, sectionEntries);
      input.seek(sectionStart);
      const section = readSection(input, buffer.subarray(0, count * ENTRY_BYTES), lastId);
      sectionStart = input.position;
      left -= count;
      input.seek(consumersStart);
      let named = 0;
      for (let consumers = input.length(); consumers > 0; consumers--) {
        const consumer = joined(input.string());
        skipConsumerTimes(input, type);
        named += yield* writeList(input, section, group, consumer, output);
      }
      releasedStart = input.position;
      if (type === RdbType.Stream5)
        named += yield* writeList(input, section, group, undefined, output);
      // Each entry must be in exactly one list, and the lists must have nothing else.
      if (named !== total) throw new RdbDamage();
      for (let at = NAMED_OFFSET; at < section.length; at += ENTRY_BYTES)
        if (section[at] === 0) throw new RdbDamage();
    } while (left > 0);
    if (type !== RdbType.Stream5) continue;
    // Released entries are delivered in the order of their release, which the sections have lost.
    input.seek(releasedStart);
    for (let released = input.length(); released > 0; released--)
      yield* output.command(
        "XNACK",
        group,
        "FAIL",
        "IDS",
        1,
        idText(input.bytes(STREAM_ID_BYTES), 0),
      );
  }
  freeBuffer(buffer);
}

/** The IDs must ascend from `lastId`, which is updated. */
function readSection(input: RdbInput, section: Buffer, lastId: Buffer): Buffer {
  for (let at = 0; at < section.length; at += ENTRY_BYTES) {
    section.set(input.bytes(COUNT_OFFSET), at);
    section.writeBigUInt64LE(BigInt.asUintN(63, input.exactLength()), at + COUNT_OFFSET);
    section[at + NAMED_OFFSET] = 0;
    if (compare(section, at / ENTRY_BYTES, lastId, 0) <= 0) throw new RdbDamage();
    section.copy(lastId, 0, at, at + STREAM_ID_BYTES);
  }
  return section;
}

/**
 * Reads the IDs of a consumer, or the released ones, and writes those that are in the section. Returns the length of
 * the list.
 */
function* writeList(
  input: RdbInput,
  section: Buffer,
  group: Buffer,
  consumer: Buffer | undefined,
  output: CommandOutput,
): Generator<void, number> {
  const length = input.length();
  for (let left = length; left > 0; left -= IDS_PER_READ) {
    const ids = input.bytes(Math.min(left, IDS_PER_READ) * STREAM_ID_BYTES);
    for (let offset = 0; offset < ids.length; offset += STREAM_ID_BYTES) {
      const at = search(section, ids, offset);
      if (at === undefined) continue;
      section[at + NAMED_OFFSET] = 1;
      const id = idText(section, at);
      const count = section.readBigUInt64LE(at + COUNT_OFFSET);
      const timeMs = section.readBigInt64LE(at + TIME_OFFSET);
      yield* consumer === undefined
        ? output.command("XNACK", group, "FAIL", "IDS", 1, id, "RETRYCOUNT", count, ...force)
        : output.command(
            "XCLAIM",
            group,
            consumer,
            0,
            id,
            "TIME",
            timeMs,
            "RETRYCOUNT",
            count,
            "JUSTID",
            ...force,
          );
    }
  }
  return length;
}

/** Returns the offset of the entry whose ID is at `offset` of `ids`. */
function search(section: Buffer, ids: Buffer, offset: number): number | undefined {
  let low = 0;
  let high = section.length / ENTRY_BYTES - 1;
  if (high < 0 || compare(section, low, ids, offset) > 0 || compare(section, high, ids, offset) < 0)
    return undefined;
  while (low <= high) {
    const middle = (low + high) >> 1;
    const order = compare(section, middle, ids, offset);
    if (order === 0) return middle * ENTRY_BYTES;
    if (order < 0) low = middle + 1;
    else high = middle - 1;
  }
  return undefined;
}

function compare(section: Buffer, index: number, ids: Buffer, offset: number): number {
  for (let at = 0; at < STREAM_ID_BYTES; at++) {
    const difference = section[index * ENTRY_BYTES + at]! - ids[offset + at]!;
    if (difference !== 0) return difference;
  }
  return 0;
}

function idText(bytes: Buffer, at: number): string {
  return `${bytes.readBigUInt64BE(at)}-${bytes.readBigUInt64BE(at + 8)}`;
}
