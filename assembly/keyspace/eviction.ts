/**
 * Eviction (evict.c): deletes keys when the used memory exceeds `maxmemory`, the machine's ceiling or the engine's own
 * limit. As in Redis, the policy decides which keys are the best candidates. A few keys are sampled at a time, and a pool
 * keeps the best candidates of all samples so far.
 */

import { ClientFlag, EvictionResult, Notify, Stat } from "../abi";
import { copyBytes } from "../base/bytes";
import { exceedsCeiling, isAsLoaded } from "../base/ceiling";
import { client, clientFlags, gates, isReplica, now, Settings } from "../base/frame";
import { LongCommand } from "../base/long-command";
import { alloc, canAllocate, free, inputReservedBytes, usedMemory } from "../base/memory";
import { memoryLeft, memoryMax, memoryNearlyFull } from "../base/pages";
import { randomBelow } from "../base/random";
import { Stats } from "../base/stats";
import { Gate, MaxMemoryPolicy, Setting } from "../settings";
import { SnapshotOutput } from "../snapshot/output";
import { countDatabases, Database, databaseAt, databaseExists, find } from "./database";
import { Entry } from "./entry";
import { freeSomeGarbage } from "./flush";
import { HiddenSlots } from "./hidden-slots";
import { isImportMode } from "./import-mode";
import { Journal } from "./journal";
import { deleteFound, lfuDecayed, lfuPolicy, slotOf } from "./keyspace";
import { freeGarbage, hasGarbage } from "./lazy-free";
import { notify } from "./notify";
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
/** Elements of large values that are freed per step. */
const GARBAGE_BUDGET: u32 = 1024;
/** When memory is short, at most this many attempts evict keys, and each of them at most `SHORTAGE_KEYS`. */
const SHORTAGE_TRIES: u32 = 64;
const SHORTAGE_KEYS: u32 = 16;
/** Keys that are evicted in about 50 microseconds, which is one step of `maxmemory-eviction-tenacity`. */
const KEYS_PER_TENACITY: f64 = 50;

/** The hidden samples of time series are freed before any key is evicted: see `types/series/hold-review.ts`. */
let freeHiddenSamples: () => bool = () => false;
let hiddenBytes: () => f64 = () => 0;

export function setHiddenSampleHooks(freeSome: () => bool, countBytes: () => f64): void {
  freeHiddenSamples = freeSome;
  hiddenBytes = countBytes;
}

function candidate(index: u32): Candidate {
  return changetype<Candidate>(pool + <usize>index * CANDIDATE_BYTES);
}

/**
 * Returns how many bytes of the engine's memory data may take. A sixteenth remains free for input and for the work of
 * commands. When fragmentation leaves less than that, the limit is lower, so that some data is evicted and pages become
 * free.
 */
export function dataMax(): f64 {
  const most = memoryMax();
  const kept = most / 16;
  const left = memoryLeft() + <f64>inputReservedBytes;
  if (left >= kept) return most - kept;
  const least = kept / 4;
  return ((most - kept) * max<f64>(left - least, 0)) / (kept - least);
}

/** Values that are kept only for the snapshot, and its output that waits to be written, do not count: they are freed soon. */
function dataBytes(): f64 {
  return (
    <f64>usedMemory() -
    <f64>SnapshotOutput.bytes -
    SnapshotMarks.keptBytes -
    <f64>LongCommand.heldBytes
  );
}

function overLimit(): bool {
  const used = dataBytes();
  if (memoryNearlyFull()) {
    if (used > dataMax()) return true;
    // A file that is larger than the ceiling loses no key before the first write.
    if (exceedsCeiling(used) && (!isAsLoaded() || !hasEvictionPolicy())) return true;
  }
  const limit = Settings.value(Setting.MaxMemory);
  return limit != 0 && used + Settings.value(Setting.HostMemory) > limit;
}

/** Returns whether data may grow by `bytes` in one step. Hidden samples and evicted keys make room afterwards. */
export function fitsMemoryLimits(bytes: f64): bool {
  if (hasEvictionPolicy()) return isWithinLimits(bytes);
  const used = bytes + dataBytes();
  return isWithinLimits(used) || isWithinLimits(used - hiddenBytes());
}

function isWithinLimits(used: f64): bool {
  const limit = Settings.value(Setting.MaxMemory);
  if (limit != 0 && used + Settings.value(Setting.HostMemory) > limit) return false;
  return used <= dataMax() && !exceedsCeiling(used);
}

function hasEvictionPolicy(): bool {
  if (isImportMode()) return false;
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
 * Frees memory when an allocation would fail: first garbage, then hidden samples, then keys. `tries` is the number of earlier attempts for
 * the same allocation. Returns false when nothing can be freed, or after too many attempts: a large value may not fit
 * because the free pages are fragmented.
 */
export function freeForAllocation(tries: u32): bool {
  if (freeSomeGarbage()) return true;
  if (!mayEvict()) return false;
  const policy = <u32>Settings.value(Setting.MaxMemoryPolicy);
  // Keys must not be evicted in the middle of a transaction.
  if (client != 0 && (clientFlags & ClientFlag.Executing) != 0) return false;
  // If much memory is left, the request is too large. It should fail, and not take all hidden samples with it.
  const mayHelp = memoryNearlyFull() || (hasEvictionPolicy() && tries <= SHORTAGE_TRIES);
  if (mayHelp && (gates & Gate.Loading) == 0 && freeHiddenSamples()) return true;
  if (!hasEvictionPolicy() || tries > SHORTAGE_TRIES) return false;
  for (let keys: u32 = 0; keys < SHORTAGE_KEYS; keys++) {
    if (!evictOne(policy)) return keys > 0;
  }
  return true;
}

/** Evicts keys until the limit is met, or one call has done enough. */
export function evict(): EvictionResult {
  if (!overLimit()) return EvictionResult.Enough;
  // Later commands of the file that is being loaded may depend on any key.
  if (!mayEvict() || (gates & Gate.Loading) != 0) return EvictionResult.Enough;
  const policy = <u32>Settings.value(Setting.MaxMemoryPolicy);
  let left = keysMax();
  while (overLimit()) {
    if (hasGarbage()) {
      freeGarbage(GARBAGE_BUDGET);
      if (left-- == 0) return continueLater();
      continue;
    }
    if (freeHiddenSamples()) {
      if (left-- == 0) return continueLater();
      continue;
    }
    if (!hasEvictionPolicy()) return EvictionResult.Nothing;
    if (left-- == 0) return continueLater();
    if (!evictOne(policy)) return EvictionResult.Nothing;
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

/** Evicts one key. Returns false when there is none, or when the journal has no space for the deletion. */
function evictOne(policy: u32): bool {
  if (isRandom(policy)) return evictAny(isVolatile(policy));
  while (true) {
    let keys: u32 = 0;
    let held = true;
    for (let index: u32 = 0; index < countDatabases(); index++) {
      if (!databaseExists(index)) continue;
      const database = databaseAt(index);
      const count = isVolatile(policy) ? database.expires : database.keys;
      if (count == 0) continue;
      if (!fillPool(database, policy)) held = false;
      // Counting is slow, so it is done only when the sample had no candidate.
      keys += poolCount > 0 ? count : HiddenSlots.visibleKeys(database, isVolatile(policy));
    }
    if (keys == 0) return false;
    // The pool needs memory too. Without it, evict any key.
    if (poolCount == 0 && !held) return evictAny(isVolatile(policy));
    while (poolCount > 0) {
      const best = candidate(poolCount - 1);
      if (!Journal.reserve(best.length)) return false;
      poolCount--;
      const evicted = drop(best, isVolatile(policy));
      free(best.key);
      if (evicted) return true;
    }
  }
}

/**
 * Evicts a candidate. Returns false when that was not possible, for example because the key was deleted or has lost its
 * expiry time since it was sampled.
 */
function drop(chosen: Candidate, volatile: bool): bool {
  if (!databaseExists(chosen.database) || HiddenSlots.has(chosen.slot)) return false;
  const database = databaseAt(chosen.database);
  const e = find(database, chosen.slot, chosen.key, chosen.length);
  if (e == 0 || (volatile && !Entry.expires(e))) return false;
  return evictFound(database, chosen.slot, e);
}

function evictAny(volatile: bool): bool {
  for (let tries: u32 = 0; tries < countDatabases(); tries++) {
    const index = nextDatabase % countDatabases();
    nextDatabase = index + 1;
    if (!databaseExists(index)) continue;
    const database = databaseAt(index);
    const found = sampleKeys(database, 8, volatile);
    if (found == 0) continue;
    const e = Sample.entry(randomBelow(found));
    const slot = slotOf(Entry.keyPtr(e), Entry.keyLength(e));
    find(database, slot, Entry.keyPtr(e), Entry.keyLength(e));
    return evictFound(database, slot, e);
  }
  return false;
}

/**
 * Deletes the entry that was just found, and notifies replicas and subscribers. Returns false when the journal has no
 * space.
 */
function evictFound(database: Database, slot: u32, e: usize): bool {
  const key = Entry.keyPtr(e);
  const length = Entry.keyLength(e);
  if (!Journal.reserve(length)) return false;
  Journal.keyed(
    database.index,
    Settings.isOn(Setting.LazyEviction) ? "UNLINK" : "DEL",
    key,
    length,
  );
  notify(Notify.Evicted, "evicted", database.index, key, length);
  Stats.add(Stat.EvictedKeys, 1);
  deleteFound(database, slot, e);
  return true;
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
