/**
 * Walks through the keys of a command such as MGET. It brings the data of 16 keys into the cache at once, in the same
 * steps as `prefetch.ts` does for the commands of a pipeline.
 *
 *   for (ManyKeys.begin(database, 1, argc, 1); ManyKeys.next(); )
 *     lookupRead(database, ManyKeys.slot, ManyKeys.key, ManyKeys.length);
 *
 * Only the slot and the hash of a key are kept, so the loop may change the database. Walks cannot be nested.
 */
import { Arg } from "../base/frame";
import { keySlot } from "../protocol/crc16";
import { Database, PrefetchedKey, prefetchBucket, prefetchEntry } from "./database";
import { KeyHash } from "./slot-table";

const GROUP_KEYS: u32 = 16;

/** A key of the current group. */
@unmanaged
class GroupKey {
  slot: u32;
  hash: u32;
  /** The address of its home bucket, or 0. */
  bucket: usize;

  @inline static at(position: u32): GroupKey {
    return changetype<GroupKey>(groupPointer + <usize>position * offsetof<GroupKey>());
  }
}
if (offsetof<GroupKey>() != 12) ERROR("GroupKey must be 12 bytes");

const groupPointer: usize = memory.data(16 * 12, 16);
let groupCount: u32 = 0;
let groupPosition: u32 = 0;

let walked: usize = 0;
let nextArgument: u32 = 0;
let endArgument: u32 = 0;
let argumentStep: u32 = 0;

/** The `PrefetchedKey` of the command or script. A walk uses that place for its own keys, and then restores it. */
let outerKey: usize = 0;
let outerSlot: u32 = 0;
let outerHash: u32 = 0;

/** Stored so that the compiler keeps the loads. */
let touched: u32 = 0;

export class ManyKeys {
  /** The index of the current key among the arguments. */
  static argument: u32 = 0;

  @inline static get key(): usize {
    return Arg.ptr(ManyKeys.argument);
  }
  @inline static get length(): u32 {
    return Arg.length(ManyKeys.argument);
  }
  @inline static get slot(): u32 {
    return PrefetchedKey.slot;
  }

  /** Begins a walk through every `step`th argument from `first` to before `end`. */
  static begin(database: Database, first: u32, end: u32, step: u32): void {
    walked = changetype<usize>(database);
    nextArgument = first;
    endArgument = end;
    argumentStep = step;
    groupCount = 0;
    groupPosition = 0;
    outerKey = PrefetchedKey.key;
    outerSlot = PrefetchedKey.slot;
    outerHash = PrefetchedKey.hash;
  }

  /** Moves to the next key. After the last one, it ends the walk and returns false. */
  @inline static next(): bool {
    if (nextArgument >= endArgument) {
      ManyKeys.end();
      return false;
    }
    if (groupPosition == groupCount) fillGroup();
    const known = GroupKey.at(groupPosition++);
    ManyKeys.argument = nextArgument;
    nextArgument += argumentStep;
    PrefetchedKey.key = ManyKeys.key;
    PrefetchedKey.slot = known.slot;
    PrefetchedKey.hash = known.hash;
    return true;
  }

  /** Must be called by a loop that stops early. Another key may later lie at the address of the current one. */
  @inline static end(): void {
    PrefetchedKey.key = outerKey;
    PrefetchedKey.slot = outerSlot;
    PrefetchedKey.hash = outerHash;
  }
}

function fillGroup(): void {
  let count: u32 = 0;
  for (let at = nextArgument; at < endArgument && count < GROUP_KEYS; at += argumentStep) {
    const key = Arg.ptr(at);
    const known = GroupKey.at(count++);
    known.slot = key == outerKey ? outerSlot : keySlot(key, <i32>Arg.length(at));
    known.hash = key == outerKey ? outerHash : KeyHash.of(key, Arg.length(at));
  }
  groupCount = count;
  groupPosition = 0;
  if (count > 1) prefetchGroup(changetype<Database>(walked));
}

function prefetchGroup(database: Database): void {
  let sum: u32 = 0;
  for (let position: u32 = 0; position < groupCount; position++) {
    const known = GroupKey.at(position);
    known.bucket = prefetchBucket(changetype<usize>(database.table(known.slot)), known.hash);
    sum += load<u32>(known.bucket);
  }
  for (let position: u32 = 0; position < groupCount; position++) {
    const known = GroupKey.at(position);
    if (known.bucket != 0) sum += prefetchEntry(known.bucket, known.hash);
  }
  touched = sum;
}
