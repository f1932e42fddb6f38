/**
 * Keys for which clients are blocked (blocked.c). The engine knows these keys, and notifies the host when one of them
 * may serve a client. The host keeps the clients, their order and their deadlines.
 *
 * A blocked command has changed nothing, except that XREADGROUP creates its consumer. It is put back into its client's
 * input, and runs again when one of its keys is ready. When it still finds nothing, it calls `blockOn` again and keeps
 * its place and its deadline.
 */
import { ClientFlag, Frame, KeyEvent, ValueType } from "../abi";
import { bytesEqual, copyBytes } from "../base/bytes";
import { ClientState } from "../base/client";
import {
  Arg,
  client,
  clientFlags,
  eventsGeneration,
  Streams,
  setFrame,
  setFrameNumber,
} from "../base/frame";
import { alloc, canAllocate, free } from "../base/memory";
import { reportsAtLeast } from "../base/reported-version";
import { ParseArg } from "../protocol/arguments";
import { keySlot } from "../protocol/crc16";
import { parseDouble, parsedDouble } from "../protocol/double";
import { isLongDouble } from "../protocol/long-double";
import { parsedInt64 } from "../protocol/number";
import { replyError, replyOutOfMemory } from "../protocol/reply";
import { Redis } from "../settings";
import { databaseAt, databaseExists, find } from "./database";
import { Entry } from "./entry";
import { KeyHash } from "./slot-table";

/** 24 bytes, followed by the key. Records with the same bucket form a chain. */
@unmanaged
class WaitedKey {
  next: usize;
  database: u32;
  hash: u32;
  /** Number of clients that wait for the key. */
  count: u32;
  /**
   * `eventsGeneration` at the last report that the key is ready. One report is enough until the host has taken the
   * events.
   */
  reportedIn: u32;
  keyLength: u32;

  @inline static at(ptr: usize): WaitedKey {
    return changetype<WaitedKey>(ptr);
  }
  @inline get key(): usize {
    return changetype<usize>(this) + 24;
  }
}
if (offsetof<WaitedKey>() != 24) ERROR("WaitedKey must be 24 bytes");

const BUCKETS: u32 = 16384;
/** The heads of the chains; allocated when the first client blocks. */
let table: usize = 0;
let waitedKeys: u32 = 0;

/**
 * Number of clients that wait for values of each type. As in Redis, a key is not reported while no client waits for its
 * type. This affects the order in which keys become ready, and what happens when a value is overwritten by one of
 * another type.
 */
const waitingByType: usize = memory.data(16 * 4, 16);

function waitingFor(type: u32): u32 {
  return load<u32>(waitingByType + ((<usize>type) << 2));
}

function countWaiting(type: u32, change: i32): void {
  store<u32>(waitingByType + ((<usize>type) << 2), waitingFor(type) + change);
}

/** Set when a key for which clients wait becomes ready. The host must serve those clients before the next command. */
export let readyReported: bool = false;
/** Set when the current command has called `blockOn`. */
export let blocked: bool = false;
/** Set while a command that blocked earlier is being retried. */
export let runsAgain: bool = false;
/** During a retry, the index of the argument whose key became ready. 0 means that any key may be ready. */
let onlyArgument: u32 = 0;

export function setReadyReported(value: bool): void {
  readyReported = value;
}
export function clearBlocked(): void {
  blocked = false;
}
export function setRunsAgain(on: bool, argument: u32): void {
  runsAgain = on;
  onlyArgument = argument;
}

function chainOf(hash: u32): usize {
  return table + ((<usize>(hash & (BUCKETS - 1))) << 2);
}

function findWaited(database: u32, hash: u32, key: usize, length: u32): usize {
  for (let ptr = load<usize>(chainOf(hash)); ptr != 0; ptr = WaitedKey.at(ptr).next) {
    const waited = WaitedKey.at(ptr);
    if (
      waited.hash == hash &&
      waited.database == database &&
      waited.keyLength == length &&
      bytesEqual(waited.key, key, length)
    ) {
      return ptr;
    }
  }
  return 0;
}

/**
 * Reports that a key may serve blocked clients. Must be called when a value of `type` is stored under the key (also by
 * RENAME, COPY, RESTORE, MOVE, SWAPDB, SORT STORE), and when a stream receives an entry or is deleted.
 */
export function signalReady(database: u32, type: u32, key: usize, length: u32): void {
  if (waitedKeys == 0 || waitingFor(type) == 0) return;
  const ptr = findWaited(database, KeyHash.of(key, length), key, length);
  if (ptr != 0) reportReady(WaitedKey.at(ptr));
}

function reportReady(waited: WaitedKey): void {
  if (waited.reportedIn == eventsGeneration) return;
  const length = waited.keyLength;
  const events = Streams.events;
  if (!events.reserve(<usize>length + 12)) return;
  waited.reportedIn = eventsGeneration;
  const at = events.spaceFor(<usize>length + 12);
  store<u32>(at, KeyEvent.Ready);
  store<u32>(at, waited.database, 4);
  store<u32>(at, length, 8);
  copyBytes(at + 12, waited.key, length);
  events.length += length + 12;
  readyReported = true;
}

/**
 * Reports keys of a database that changes as a whole. After a swap (`isRemoved` is false): all existing keys for which
 * clients wait. Before the database is emptied or swapped (`isRemoved` is true): the streams that will disappear.
 * `replacement` is the index of the database that takes its place, or -1.
 */
export function signalDatabase(database: u32, isRemoved: bool, replacement: i32): void {
  if (waitedKeys == 0 || (isRemoved && waitingFor(ValueType.Stream) == 0)) return;
  for (let bucket: u32 = 0; bucket < BUCKETS; bucket++) {
    let ptr = load<usize>(chainOf(bucket));
    for (; ptr != 0; ptr = WaitedKey.at(ptr).next) {
      const waited = WaitedKey.at(ptr);
      if (waited.database != database) continue;
      const type = readyType(database, waited.key, waited.keyLength);
      if (type < 0 || waitingFor(type) == 0) continue;
      if (isRemoved) {
        if (type != ValueType.Stream) continue;
        const next = replacement < 0 ? -1 : readyType(replacement, waited.key, waited.keyLength);
        if (next == ValueType.Stream) continue;
      }
      reportReady(waited);
    }
  }
}

/** Returns whether the current client may block. It may not inside EXEC, nor on the link to our primary. */
export function mayBlock(): bool {
  const never = ClientFlag.Executing | ClientFlag.Primary | ClientFlag.Internal;
  return (clientFlags & never) == 0;
}

/**
 * Returns whether the current command may use the key at argument `index`. When a blocked command runs again, Redis 7.0
 * uses only the key that is ready. Later versions keep the order of the arguments.
 */
export function mayServe(index: u32): bool {
  return isReadyKey(index) || reportsAtLeast(Redis.V7_2);
}

/** Returns false if a blocked command runs again because of another key than this one. */
export function isReadyKey(index: u32): bool {
  return onlyArgument == 0 || index == onlyArgument;
}

/**
 * Blocks the current client until one of `count` keys, from argument `first` on, holds a value of `type`. The command
 * must not have replied, and must return after this call. `timeoutMs` comes from a `parse...Timeout` function; 0: no
 * timeout.
 */
export function blockOn(type: ValueType, first: u32, count: u32, timeoutMs: f64): void {
  const state = ClientState.at(client);
  if (state.blockedOn == 0 && !register(state, type, first, count)) {
    replyOutOfMemory();
    return;
  }
  blocked = true;
  setFrame(Frame.BlockedFirst, first);
  setFrame(Frame.BlockedCount, count);
  setFrame(Frame.BlockedType, type);
  setFrameNumber(Frame.BlockedTimeout, timeoutMs);
  setFrameNumber(Frame.BlockedRetry, Infinity);
}

/** Makes the blocked command retry after `delayMs` even if no key becomes ready. Call it after `blockOn`. */
export function retryBlockedIn(delayMs: f64): void {
  setFrameNumber(Frame.BlockedRetry, delayMs);
}

/**
 * Stores what the client waits for: type, number of keys, addresses of the keys' records. Returns false when memory is
 * short.
 */
function register(state: ClientState, type: u32, first: u32, count: u32): bool {
  let bytes: usize = ((<usize>BUCKETS) << 2) + 64 + ((<usize>count) << 7);
  for (let i: u32 = 0; i < count; i++) bytes += (<usize>Arg.length(first + i)) << 1;
  if (!canAllocate(bytes)) return false;
  if (table == 0) {
    table = alloc((<usize>BUCKETS) << 2);
    memory.fill(table, 0, (<usize>BUCKETS) << 2);
  }
  const list = alloc(((<usize>count) << 2) + 8);
  store<u32>(list, type);
  store<u32>(list, count, 4);
  for (let i: u32 = 0; i < count; i++) {
    store<usize>(list + ((<usize>i) << 2), waitFor(state.database, first + i), 8);
  }
  countWaiting(type, 1);
  state.blockedOn = list;
  return true;
}

function waitFor(database: u32, index: u32): usize {
  const key = Arg.ptr(index);
  const length = Arg.length(index);
  const hash = KeyHash.of(key, length);
  let ptr = findWaited(database, hash, key, length);
  if (ptr == 0) {
    ptr = alloc(24 + <usize>length);
    const waited = WaitedKey.at(ptr);
    waited.next = load<usize>(chainOf(hash));
    waited.database = database;
    waited.hash = hash;
    waited.count = 0;
    waited.reportedIn = eventsGeneration - 1;
    waited.keyLength = length;
    copyBytes(waited.key, key, length);
    store<usize>(chainOf(hash), ptr);
    waitedKeys++;
  }
  WaitedKey.at(ptr).count++;
  return ptr;
}

/** Removes the client from the keys for which it waits. */
export function releaseWaits(state: ClientState): void {
  const list = state.blockedOn;
  if (list != 0) {
    countWaiting(load<u32>(list), -1);
    const count = load<u32>(list, 4);
    for (let i: u32 = 0; i < count; i++) releaseWaitedKey(load<usize>(list + ((<usize>i) << 2), 8));
    free(list);
    state.blockedOn = 0;
  }
  free(state.blockedIds);
  state.blockedIds = 0;
}

function releaseWaitedKey(ptr: usize): void {
  const waited = WaitedKey.at(ptr);
  if (--waited.count > 0) return;
  let link = chainOf(waited.hash);
  while (load<usize>(link) != ptr) link = load<usize>(link);
  store<usize>(link, waited.next);
  free(ptr);
  waitedKeys--;
}

/** Returns the `ValueType` of the value under a key that was reported as ready, or -1. */
export function readyType(database: u32, key: usize, length: u32): i32 {
  if (!databaseExists(database)) return -1;
  const e = find(databaseAt(database), keySlot(key, <i32>length), key, length);
  return e == 0 ? -1 : <i32>Entry.type(e);
}

// Stream IDs that XREAD resolves once.

/**
 * Returns space for `count` stream IDs of 16 bytes, which the current client keeps while it is blocked. They are the
 * IDs that `$` meant when the command arrived. On the first run the caller fills the space. Returns 0 when memory is
 * short.
 */
export function blockedIds(count: u32): usize {
  const state = ClientState.at(client);
  if (state.blockedIds == 0 && canAllocate((<usize>count) << 4)) {
    state.blockedIds = alloc((<usize>count) << 4);
  }
  return state.blockedIds;
}

// Timeouts.

/** 2^63 ms. A timeout of this length or more is rejected. */
const TIMEOUT_MAX: f64 = 9223372036854775808.0;

/**
 * Parses a timeout in seconds, which may have a fraction. Returns milliseconds (0: no timeout), or -1 after an error
 * reply.
 */
export function parseSecondsTimeout(index: u32): f64 {
  const ptr = Arg.ptr(index);
  const length = <i32>Arg.length(index);
  if (!isLongDouble(ptr, length)) {
    replyError("ERR timeout is not a float or out of range");
    return -1;
  }
  // A number beyond the range of a double, but not of a long double, is too large.
  const ms = parseDouble(ptr, length) ? ceil(parsedDouble() * 1000) : TIMEOUT_MAX;
  // Redis converts to a 64-bit integer before it checks the sign, so a value that is too large becomes negative.
  if (ms < 0 || ms >= TIMEOUT_MAX) {
    replyError("ERR timeout is negative");
    return -1;
  }
  return ms;
}

/** Parses a timeout in whole milliseconds. Returns 0 for no timeout, and -1 after an error reply. */
export function parseMillisecondsTimeout(index: u32): f64 {
  if (!ParseArg.integerOr(index, "ERR timeout is not an integer or out of range")) return -1;
  const ms = parsedInt64();
  if (ms < 0) {
    replyError("ERR timeout is negative");
    return -1;
  }
  return <f64>ms;
}
