/**
 * Eviction (evict.c): deletes keys when the used memory exceeds `maxmemory`, the machine's ceiling or the engine's own
 * limit. As in Redis, the policy decides which keys are the best candidates. A few keys are sampled at a time, and a
 * pool keeps the best candidates of all samples so far.
 */

import { ClientFlag, EvictionResult, Notify, Stat, ValueType } from "../abi";
import { copyBytes } from "../base/bytes";
import { exceedsCeiling, isAsLoaded } from "../base/ceiling";
import {
  client,
  clientFlags,
  gates,
  isReplica,
  KEEP_BYTES,
  memoryBesideReplies,
  now,
  Settings,
} from "../base/frame";
import { LongCommand } from "../base/long-command";
import {
  alloc,
  canAllocate,
  free,
  inputReservedBytes,
  slabSlackBytes,
  usedMemory,
} from "../base/memory";
import { memoryLeft, memoryMax, memoryNearlyFull } from "../base/pages";
import { randomBelow } from "../base/random";
import { recoverableBytes } from "../base/sparse-slabs";
import { Stats } from "../base/stats";
import { Gate, MaxMemoryPolicy, Setting } from "../settings";
import { SnapshotOutput } from "../snapshot/output";
import {
  countDatabases,
  Database,
  databaseAt,
  databaseExists,
  existingCount,
  find,
  nextExisting,
  releaseUnused,
} from "./database";
import { Entry } from "./entry";
import { canFreeGarbage, freeSomeGarbage, lazyFree } from "./flush";
import { deleteHeldKey, releaseHeldFields } from "./held-keys";
import { HiddenSlots } from "./hidden-slots";
import { isImportMode } from "./import-mode";
import { Journal } from "./journal";
import { deleteFound, lfuDecayed, lfuPolicy, slotOf } from "./keyspace";
import { notify } from "./notify";
import { RestoreSession } from "./restore-session";
import { SAMPLE_MAX, Sample, sampleKeys } from "./sample";
import { SnapshotMarks } from "./snapshot-marks";

/** 24 bytes. A key that was sampled. */
@unmanaged
class Candidate {
  /** Keys with higher scores are evicted first. */
  score: f64;
  database: u32;
  slot: u32;
  key: usize;
  length: u32;
}

const POOL_SIZE: u32 = 16;
const CANDIDATE_BYTES: usize = 24;
/** In ascending order of score. */
const pool: usize = memory.data(16 * 24, 16);
let poolCount: u32 = 0;
/** Database from which a random policy takes its next key. */
let nextDatabase: u32 = 0;
/** Flushed keys, or elements of large values, that are freed per step. */
const GARBAGE_BUDGET: u32 = 1024;
/** For any allocation that does not fit, eviction is retried this many times, with up to `SHORTAGE_KEYS` keys each. */
const SHORTAGE_TRIES: u32 = 64;
const SHORTAGE_KEYS: u32 = 16;
/** Keys that are evicted in about 50 microseconds, which is one step of `maxmemory-eviction-tenacity`. */
const KEYS_PER_TENACITY: f64 = 50;
/** Clients always need some buffers. Up to this size, in the engine and in the host, they count like stored data. */
const ORDINARY_BUFFER_BYTES: f64 = 256 * 1024;

/** The result of an attempt to evict one key. */
enum Victim {
  None = 0,
  Evicted = 1,
  /** The policy chose a time series or a key without an expiry time, and the caller wanted those spared. */
  Spared = 2,
}

/**
 * Hooks that free and measure hidden samples: those that a time series keeps beyond its retention so that a mistake can
 * be undone. See `types/series/hold-memory.ts`.
 */
let freeHiddenSamples: () => bool = () => false;
let hiddenBytes: () => f64 = () => 0;

export function setHiddenSampleHooks(freeSome: () => bool, countBytes: () => f64): void {
  freeHiddenSamples = freeSome;
  hiddenBytes = countBytes;
}

/** Hidden samples may be the only copy of correct data, so only an eviction policy gives them up for memory. */
function freeableHiddenBytes(): f64 {
  return hasEvictionPolicy() ? hiddenBytes() : 0;
}

function candidate(index: u32): Candidate {
  return changetype<Candidate>(pool + <usize>index * CANDIDATE_BYTES);
}

/**
 * Returns how many bytes of the engine's memory data may take. A sixteenth remains free for input and for the work of
 * commands. When even defragmentation would leave less than that, the limit is lower, so that some data is evicted and
 * pages become free.
 */
export function dataMax(): f64 {
  return dataMaxAfterFreeing(0);
}

/** The share of the engine's memory that data may not use. */
const KEPT_SHARE: f64 = 1.0 / 16;

function dataMaxAfterFreeing(bytes: f64): f64 {
  const most = memoryMax();
  const kept = most * KEPT_SHARE;
  let left = memoryLeft() + <f64>inputReservedBytes + bytes;
  if (left < kept) left += <f64>recoverableBytes();
  if (left >= kept) return most - kept;
  const least = kept / 4;
  return ((most - kept) * max<f64>(left - least, 0)) / (kept - least);
}

/**
 * Returns the used memory that counts towards the limits. Memory held by a snapshot or by an unfinished long command is
 * left out, because it will be freed soon.
 */
function dataBytes(): f64 {
  return (
    <f64>usedMemory() -
    <f64>SnapshotOutput.bytes -
    SnapshotMarks.keptBytes -
    <f64>LongCommand.heldBytes
  );
}

/** Returns how far the engine's input and reply buffers exceed `ORDINARY_BUFFER_BYTES`. */
function largeBufferBytes(): f64 {
  // A reply region of up to `KEEP_BYTES` is never released.
  const replies = max(<f64>usedMemory() - memoryBesideReplies() - <f64>KEEP_BYTES, 0);
  return max(Stats.get(Stat.ClientMemory) + replies - ORDINARY_BUFFER_BYTES, 0);
}

/** Returns whether a limit would still be exceeded without large buffers and the results of queries. */
function isStoredDataOverLimit(): bool {
  const buffers = largeBufferBytes();
  const hostBytes = min(Settings.value(Setting.HostMemory), ORDINARY_BUFFER_BYTES);
  return exceedsLimit(dataBytes() - buffers, hostBytes, buffers + <f64>LongCommand.heldBytes);
}

function overLimit(freedBytes: f64 = 0): bool {
  return exceedsLimit(dataBytes() - freedBytes, Settings.value(Setting.HostMemory), freedBytes);
}

function exceedsLimit(used: f64, hostBytes: f64, freedBytes: f64): bool {
  if (memoryNearlyFull()) {
    if (used > dataMaxAfterFreeing(freedBytes)) return true;
    // If the data loaded from a file already exceeds the ceiling, eviction does not start until the first write.
    if (exceedsCeiling(used) && (!isAsLoaded() || !hasEvictionPolicy())) return true;
  }
  const limit = Settings.value(Setting.MaxMemory);
  return limit != 0 && used + hostBytes > limit;
}

/** Returns whether data may grow by `bytes` in one step. An eviction policy makes room afterwards. */
export function fitsMemoryLimits(bytes: f64): bool {
  if (RestoreSession.isCurrent) return true;
  if (hasEvictionPolicy()) return isWithinLimits(bytes);
  return isWithinLimits(bytes + dataBytes() + RestoreSession.reservedBytes);
}

function isWithinLimits(used: f64): bool {
  const limit = Settings.value(Setting.MaxMemory);
  if (limit != 0 && used + Settings.value(Setting.HostMemory) > limit) return false;
  return used <= dataMax() && !exceedsCeiling(used);
}

function hasEvictionPolicy(): bool {
  if (isImportMode() || RestoreSession.isOpen) return false;
  return <u32>Settings.value(Setting.MaxMemoryPolicy) != <u32>MaxMemoryPolicy.NoEviction;
}

/** Returns how many keys one call may evict (evictionTimeLimitUs, converted to keys). */
function keysMax(): u32 {
  const tenacity = Settings.value(Setting.EvictionTenacity);
  if (tenacity >= 100) return u32.MAX_VALUE;
  if (tenacity <= 10) return <u32>(16 + tenacity * KEYS_PER_TENACITY);
  let keys: f64 = 10 * KEYS_PER_TENACITY;
  for (let step: f64 = 10; step < tenacity; step += 1) keys *= 1.15;
  return <u32>min<f64>(keys, 1e9);
}

/** Returns whether this node may evict keys now. */
function mayEvict(): bool {
  if (isReplica && Settings.isOn(Setting.ReplicaIgnoreMaxMemory)) return false;
  return (gates & (Gate.PauseAll | Gate.PauseWrites)) == 0;
}

/**
 * Frees memory when an allocation of `bytes` would fail: first garbage, then keys or hidden samples. `tries` is the
 * number of earlier attempts for the same allocation. Returns false when nothing can be freed, or when more eviction
 * would not be justified (`deservesRoom`).
 */
export function freeForAllocation(tries: u32, bytes: usize): bool {
  if (freeSomeGarbage()) return true;
  if (!mayEvict()) return false;
  // Keys must not be evicted in the middle of a transaction.
  if (client != 0 && (clientFlags & ClientFlag.Executing) != 0) return false;
  const isLoading = (gates & Gate.Loading) != 0;
  const room = memoryLeft() + largeBufferBytes() + <f64>LongCommand.heldBytes;
  const mayContinue = tries <= SHORTAGE_TRIES || deservesRoom(<f64>bytes, room);
  if (!isLoading && mayContinue && deleteSeveralHeld()) return true;
  const hidden = isLoading ? 0 : freeableHiddenBytes();
  const canHelp = hidden > 0 && <f64>bytes <= memoryLeft() + hidden;
  // Hidden samples are freed only if stored data fills most of the memory. Otherwise the shortage is caused by an
  // oversized request or by client buffers, which is no reason to lose samples.
  const mayFreeHidden = canHelp && room < memoryMax() / 8;
  if (mayContinue && evictSeveral(mayFreeHidden)) return true;
  if (!mayFreeHidden) return false;
  return freeHiddenSamples() || (mayContinue && evictSeveral(false));
}

/**
 * A cache makes room for a request of up to an eighth of the memory, however small its keys are. Eviction ends when so
 * much is free that the request, its copy in the journal and defragmentation must have enough.
 */
function deservesRoom(bytes: f64, room: f64): bool {
  const eighth = memoryMax() / 8;
  // A key that a snapshot has not saved yet frees its memory only later.
  const freedLater = <f64>slabSlackBytes() + <f64>SnapshotOutput.bytes + SnapshotMarks.keptBytes;
  return bytes <= eighth && room + freedLater < eighth + 3 * bytes;
}

function deleteSeveralHeld(): bool {
  let keys: u32 = 0;
  while (keys < SHORTAGE_KEYS && deleteHeldKey(hasEvictionPolicy())) keys++;
  return keys > 0;
}

function evictSeveral(sparesLasting: bool): bool {
  for (let keys: u32 = 0; keys < SHORTAGE_KEYS; keys++) {
    if (evictOne(sparesLasting) != Victim.Evicted) return keys > 0;
  }
  return true;
}

/** Evicts keys until memory use is within the limits, or until this call has used up its quota (`keysMax`). */
export function evict(): EvictionResult {
  if (!RestoreSession.isOpen && !overLimit()) return EvictionResult.Enough;
  // Later commands of the file that is being loaded may depend on any key.
  if (!mayEvict() || (gates & Gate.Loading) != 0) return EvictionResult.Enough;
  if (RestoreSession.isOpen) return makeRoomInRestore();
  if (RestoreSession.isUntouched && hasEvictionPolicy()) return EvictionResult.Enough;
  let left = keysMax();
  releaseUnused();
  while (overLimit()) {
    if (left-- == 0) return continueLater();
    if (canFreeGarbage()) {
      lazyFree(GARBAGE_BUDGET);
      continue;
    }
    if (deleteHeldKey(hasEvictionPolicy())) continue;
    releaseHeldFields();
    const hidden = freeableHiddenBytes();
    const needsHidden = hidden > 0 && isStoredDataOverLimit();
    const fitsWithoutHidden = hidden > 0 && !overLimit(hidden);
    const victim = evictOne(needsHidden || fitsWithoutHidden);
    if (victim == Victim.Evicted) continue;
    // Writes would be refused even without the hidden samples, so freeing them gains nothing.
    if (victim == Victim.None && !fitsWithoutHidden) return EvictionResult.Nothing;
    // The limit is exceeded only because of temporary buffers, so the hidden samples are kept. Everything would fit
    // without those samples, so the write is allowed and no further key is evicted.
    if (!needsHidden) break;
    if (!freeHiddenSamples() && evictOne(false) == Victim.None) return EvictionResult.Nothing;
  }
  return EvictionResult.Enough;
}

/**
 * Takes the place of eviction during a restore: frees garbage, but no keys. If that is not enough, only the restoring
 * client may still write.
 */
function makeRoomInRestore(): EvictionResult {
  releaseUnused();
  for (let left = keysMax(); !isWithinLimits(dataBytes() + RestoreSession.reservedBytes); left--) {
    if (left == 0 || !canFreeGarbage())
      return RestoreSession.isCurrent ? EvictionResult.Enough : EvictionResult.Nothing;
    lazyFree(GARBAGE_BUDGET);
  }
  return EvictionResult.Enough;
}

function continueLater(): EvictionResult {
  Stats.dueBy(0);
  return EvictionResult.Running;
}

function isRandom(policy: u32): bool {
  return (
    policy == <u32>MaxMemoryPolicy.AllKeysRandom || policy == <u32>MaxMemoryPolicy.VolatileRandom
  );
}

function isVolatile(policy: u32): bool {
  return policy >= <u32>MaxMemoryPolicy.VolatileLru && policy != <u32>MaxMemoryPolicy.AllKeysLrm;
}

/** Evicts one key. Returns `None` when there is none, or when the journal has no space for the deletion. */
function evictOne(sparesLasting: bool): Victim {
  if (!hasEvictionPolicy()) return Victim.None;
  const policy = <u32>Settings.value(Setting.MaxMemoryPolicy);
  if (isRandom(policy)) return evictAny(isVolatile(policy), sparesLasting);
  while (true) {
    let keys: u32 = 0;
    let held = true;
    for (let index = nextExisting(0); index < countDatabases(); index = nextExisting(index + 1)) {
      const database = databaseAt(index);
      const count = isVolatile(policy) ? database.expires : database.keys;
      if (count == 0) continue;
      if (!fillPool(database, policy)) held = false;
      // Counting is slow, so it is done only when the sample had no candidate.
      keys += poolCount > 0 ? count : HiddenSlots.visibleKeys(database, isVolatile(policy));
    }
    if (keys == 0) return Victim.None;
    // There was no memory to copy a candidate's key into the pool, so evict a random key instead.
    if (poolCount == 0 && !held) return evictAny(isVolatile(policy), sparesLasting);
    while (poolCount > 0) {
      const best = candidate(poolCount - 1);
      if (!Journal.reserve(best.length)) return Victim.None;
      poolCount--;
      const victim = drop(best, isVolatile(policy), sparesLasting);
      free(best.key);
      if (victim != Victim.None) return victim;
    }
  }
}

/**
 * Evicts a candidate. Returns `None` when that was not possible, for example because the key was deleted or has lost
 * its expiry time since it was sampled.
 */
function drop(chosen: Candidate, volatile: bool, sparesLasting: bool): Victim {
  if (!databaseExists(chosen.database) || HiddenSlots.has(chosen.slot)) return Victim.None;
  const database = databaseAt(chosen.database);
  const e = find(database, chosen.slot, chosen.key, chosen.length);
  if (e == 0 || (volatile && !Entry.expires(e))) return Victim.None;
  return evictFound(database, chosen.slot, e, sparesLasting);
}

function evictAny(volatile: bool, sparesLasting: bool): Victim {
  for (let tries: u32 = 0; tries < existingCount; tries++) {
    let index = nextExisting(nextDatabase);
    if (index == countDatabases()) index = nextExisting(0);
    nextDatabase = index + 1;
    const database = databaseAt(index);
    const found = sampleKeys(database, 8, volatile);
    if (found == 0) continue;
    const e = Sample.entry(randomBelow(found));
    const slot = slotOf(Entry.keyPtr(e), Entry.keyLength(e));
    find(database, slot, Entry.keyPtr(e), Entry.keyLength(e));
    return evictFound(database, slot, e, sparesLasting);
  }
  return Victim.None;
}

/**
 * Deletes the entry that was just found, and notifies replicas and subscribers. Returns `None` when the journal has no
 * space.
 */
function evictFound(database: Database, slot: u32, e: usize, sparesLasting: bool): Victim {
  if (sparesLasting && (!Entry.expires(e) || Entry.type(e) == ValueType.Series))
    return Victim.Spared;
  const key = Entry.keyPtr(e);
  const length = Entry.keyLength(e);
  if (!Journal.reserve(length)) return Victim.None;
  Journal.keyed(
    database.index,
    Settings.isOn(Setting.LazyEviction) ? "UNLINK" : "DEL",
    key,
    length,
  );
  notify(Notify.Evicted, "evicted", database.index, key, length);
  Stats.add(Stat.EvictedKeys, 1);
  deleteFound(database, slot, e);
  // Free any block of slots that has become empty now. Otherwise more keys than necessary would be evicted.
  releaseUnused();
  return Victim.Evicted;
}

/**
 * Returns the score of a key: its idle time, how rarely it is used, or how soon it expires, depending on the policy.
 */
function scoreOf(e: usize, policy: u32): f64 {
  if (policy == <u32>MaxMemoryPolicy.VolatileTtl) return -(<f64>Entry.expireAt(e));
  if (lfuPolicy()) return <f64>(255 - <i32>lfuDecayed(Entry.clock(e)));
  return <f64>(((<u32>(now / 1000) & 0xffffff) - Entry.clock(e)) & 0xffffff);
}

/** Samples keys for the pool. Returns false when memory is short. */
function fillPool(database: Database, policy: u32): bool {
  const wanted = min<u32>(<u32>Settings.value(Setting.MaxMemorySamples), SAMPLE_MAX);
  const found = sampleKeys(database, max<u32>(wanted, 1), isVolatile(policy));
  for (let index: u32 = 0; index < found; index++) {
    const e = Sample.entry(index);
    if (!offer(database, Sample.slot(index), e, scoreOf(e, policy))) return false;
  }
  return true;
}

/**
 * Adds the key to the pool if there is space, or if it is better than the worst candidate. Returns false when memory is
 * short.
 */
function offer(database: Database, slot: u32, e: usize, score: f64): bool {
  const length = Entry.keyLength(e);
  const full = poolCount == POOL_SIZE;
  if (full && score <= candidate(0).score) return true;
  let at: u32 = poolCount;
  for (let index: u32 = 0; index < poolCount; index++) {
    const known = candidate(index);
    if (
      known.database == database.index &&
      known.length == length &&
      memory.compare(known.key, Entry.keyPtr(e), length) == 0
    ) {
      return true;
    }
    if (at == poolCount && known.score >= score) at = index;
  }
  if (!canAllocate(length)) return false;
  const key = alloc(length);
  copyBytes(key, Entry.keyPtr(e), length);
  if (full) {
    free(candidate(0).key);
    at--;
    memory.copy(pool, pool + CANDIDATE_BYTES, <usize>at * CANDIDATE_BYTES);
  } else {
    const place = pool + <usize>at * CANDIDATE_BYTES;
    memory.copy(place + CANDIDATE_BYTES, place, <usize>(poolCount - at) * CANDIDATE_BYTES);
    poolCount++;
  }
  const chosen = candidate(at);
  chosen.score = score;
  chosen.database = database.index;
  chosen.slot = slot;
  chosen.key = key;
  chosen.length = length;
  return true;
}
