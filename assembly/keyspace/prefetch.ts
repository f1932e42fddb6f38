/**
 * Prefetching for pipelines. A lookup has three cache misses, one after the other: slot table, bucket, entry. The
 * misses of different commands do not depend on each other. So up to 16 complete commands of the input are parsed at
 * once. Then all their tables are read, then all their buckets and entries, and the processor handles the
 * misses of each step in parallel. The commands then run one by one with their data in the cache, and reuse the slot
 * and the hash. After Valkey 8's key prefetching, and group prefetching in "Interleaving with coroutines" (VLDB 2017).
 */
import { bytesEqual } from "../base/bytes";
import { setArguments } from "../base/frame";
import { keySlot } from "../protocol/crc16";
import { parsedArgumentCount, parseInto } from "../protocol/resp";
import { Database, PrefetchedKey, prefetchBucket, prefetchEntry } from "./database";
import { KeyHash } from "./slot-table";

const COMMANDS_MAX: u32 = 16;
/** Pairs of address and length for the arguments of all commands in the queue. */
const PAIRS_BYTES: usize = 8192;
const pairsPointer: usize = memory.data(8192, 16);
/** Longer keys are not hashed in advance. */
const KEY_MAX: u32 = 256;
/** The first four letters of "eval" and "fcall", as little-endian 32-bit integers. */
const EVAL: u32 = 0x6c617665;
const FCAL: u32 = 0x6c616366;

/** 32 bytes. A command that was parsed in advance. */
@unmanaged
class PrefetchedCommand {
  start: usize;
  end: usize;
  pairs: usize;
  count: u32;
  /** The address of the argument that is probably the key, or 0 if `slot` and `hash` were not computed. */
  key: usize;
  slot: u32;
  hash: u32;
  /** Address to read next: first the slot's table, then the bucket; 0: none. */
  line: usize;

  @inline static at(index: u32): PrefetchedCommand {
    return changetype<PrefetchedCommand>(queuePointer + ((<usize>index) << 5));
  }
}
if (offsetof<PrefetchedCommand>() != 32) ERROR("Ahead must be 32 bytes");

const queuePointer: usize = memory.data(512, 16);
let queued: u32 = 0;
let next: u32 = 0;

export class Lookahead {
  /** Whether to prefetch the first key of EVAL and FCALL. This is set if the previous script accessed a key. */
  static isForScripts: bool = false;

  /** Empties the queue, because the input region has new content. */
  @inline static reset(): void {
    queued = 0;
    next = 0;
    PrefetchedKey.key = 0;
  }

  /**
   * If the command at `start` was parsed in advance, makes it the current one and returns the address that follows it.
   * Otherwise returns 0.
   */
  @inline static useParsed(start: usize): usize {
    if (next >= queued) return 0;
    const ahead = PrefetchedCommand.at(next);
    if (ahead.start != start) return 0;
    next++;
    setArguments(ahead.count, ahead.pairs);
    PrefetchedKey.key = ahead.key;
    PrefetchedKey.slot = ahead.slot;
    PrefetchedKey.hash = ahead.hash;
    return ahead.end;
  }

  /** Parses the complete commands between `from` and `end`, and loads the data for their keys into the cache. */
  static fill(from: usize, end: usize, database: Database): void {
    let at = from;
    let pairs = pairsPointer;
    const pairsEnd = pairsPointer + PAIRS_BYTES;
    queued = 0;
    next = 0;
    while (queued < COMMANDS_MAX && at < end) {
      const after = parseInto(at, end, pairs, pairsEnd);
      if (after == 0) break;
      const ahead = PrefetchedCommand.at(queued);
      ahead.start = at;
      ahead.end = after;
      ahead.pairs = pairs;
      ahead.count = parsedArgumentCount;
      Lookahead.noteKey(ahead, database);
      queued++;
      pairs += (<usize>parsedArgumentCount) << 3;
      at = after;
    }
    let sum: u32 = 0;
    for (let i: u32 = 0; i < queued; i++) {
      const ahead = PrefetchedCommand.at(i);
      if (ahead.line != 0) ahead.line = prefetchBucket(ahead.line, ahead.hash);
      sum += load<u32>(ahead.line);
    }
    for (let i: u32 = 0; i < queued; i++) {
      const ahead = PrefetchedCommand.at(i);
      if (ahead.line != 0) sum += prefetchEntry(ahead.line, ahead.hash);
    }
    // The sum is stored so that the compiler keeps the loads.
    touched = sum;
  }

  @inline private static noteKey(ahead: PrefetchedCommand, database: Database): void {
    ahead.key = 0;
    ahead.line = 0;
    if (ahead.count < 2) return;
    const pair = ahead.pairs + (likelyKey(ahead) << 3);
    const key = load<usize>(pair);
    const length = load<u32>(pair, 4);
    if (length > KEY_MAX) return;
    ahead.key = key;
    if (queued > 0 && length == lastLength) {
      // The data of a repeated key is read only once.
      const before = PrefetchedCommand.at(queued - 1);
      if (before.key != 0 && bytesEqual(before.key, key, length)) {
        ahead.slot = before.slot;
        ahead.hash = before.hash;
        return;
      }
    }
    lastLength = length;
    ahead.slot = keySlot(key, <i32>length);
    ahead.hash = KeyHash.of(key, length);
    ahead.line = changetype<usize>(database.table(ahead.slot));
  }
}

let touched: u32 = 0;

/** Length of the key of the command before. */
let lastLength: u32 = 0;

/** Guesses which argument is the command's first key: argument 3 for a script, otherwise argument 1. */
function likelyKey(ahead: PrefetchedCommand): u32 {
  if (!Lookahead.isForScripts || ahead.count < 4) return 1;
  const start = load<u32>(load<usize>(ahead.pairs)) | 0x20202020;
  return start == EVAL || start == FCAL ? 3 : 1;
}
