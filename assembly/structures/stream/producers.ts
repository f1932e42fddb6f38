/**
 * What a stream remembers of idempotent producers (XADD IDMP): for each producer, the keys of its latest messages and
 * the entries that they became. A producer has at most `sizeMax` messages, each for `seconds`.
 *
 * One schedule has the producers of all streams, ordered by the time when their oldest message expires or an earlier
 * one. So expiry never examines a stream that has nothing to forget, and it needs no key: a stream may be renamed,
 * moved or loaded.
 */
import { copyBytes } from "../../base/bytes";
import { now, Settings } from "../../base/frame";
import { alloc, canAllocate, free } from "../../base/memory";
import { Setting } from "../../settings";
import { dictFind, dictFree, dictInsertSearched, dictNew, dictRemoveFound } from "../dict/dict";
import { dictCount } from "../dict/layout";
import { treeInsert, treeRemove } from "../id-tree/change";
import { TreeCursor, treeFind, treeFirst } from "../id-tree/id-tree";
import { findName, insertName, Names, nameCopy, removeName } from "./names";

export const IDMP_SECONDS_MAX: u32 = 86400;
export const IDMP_SIZE_MAX: u32 = 10000;
/** Memory in bytes that `remember` may need besides the names: records, and nodes of the schedule. */
const RECORDS_BYTES: usize = 8192;

@unmanaged
export class Producers {
  /** Messages that were ever remembered, and that were refused as duplicates. */
  added: u64;
  duplicates: u64;
  seconds: u32;
  sizeMax: u32;
  list: usize;
  count: u32;
  /** Messages of all producers, and the bytes of all records. */
  messages: u32;
  bytes: usize;

  @inline static at(ptr: usize): Producers {
    return changetype<Producers>(ptr);
  }
  @inline get names(): usize {
    return changetype<usize>(this) + offsetof<Producers>("list");
  }
  @inline item(index: u32): Producer {
    return Producer.at(Names.at(this.names).item(index));
  }
}

@unmanaged
export class Producer {
  nameLength: u32;
  name: usize;
  /** Its place in the schedule. */
  dueAt: u64;
  owner: usize;
  /** The messages by key, and as a list from the oldest to the newest. */
  dict: usize;
  oldest: usize;
  newest: usize;

  @inline static at(ptr: usize): Producer {
    return changetype<Producer>(ptr);
  }
}

/** 32 bytes, followed by the key. */
@unmanaged
export class Message {
  keyLength: u32;
  next: usize;
  ms: u64;
  seq: u64;
  expiresAt: u64;

  @inline static at(ptr: usize): Message {
    return changetype<Message>(ptr);
  }
  @inline get key(): usize {
    return changetype<usize>(this) + offsetof<Message>();
  }
}

/** A producer's record, an empty table and a cell of the schedule, in bytes. */
const PRODUCER_BYTES: usize = 144;
/** A message's record and its place in the table, in bytes. */
const MESSAGE_BYTES: usize = 40;

/** A tree from (`dueAt`, address) to `Producer`. */
const schedule: usize = memory.data(8, 8);

/** The settings of a stream that has none of its own. */
export function defaultSeconds(): u32 {
  return <u32>Settings.value(Setting.StreamIdmpDuration);
}

export function defaultSizeMax(): u32 {
  return <u32>Settings.value(Setting.StreamIdmpMaxSize);
}

export function newProducers(seconds: u32, sizeMax: u32): Producers {
  const producers = Producers.at(alloc(offsetof<Producers>()));
  memory.fill(changetype<usize>(producers), 0, offsetof<Producers>());
  producers.seconds = seconds;
  producers.sizeMax = sizeMax;
  return producers;
}

/** Returns the message of a producer, or 0 when there is none or it has expired. */
export function findMessage(
  producers: Producers,
  name: usize,
  nameLength: u32,
  key: usize,
  keyLength: u32,
): usize {
  const producer = findName(producers.names, name, nameLength);
  if (producer == 0) return 0;
  const message = dictFind(Producer.at(producer).dict, key, keyLength);
  return message != 0 && Message.at(message).expiresAt > <u64>now ? message : 0;
}

/** Returns whether there is memory for `remember`. `producers` may be 0. */
export function canRemember(producers: usize, nameLength: u32, keyLength: u32): bool {
  const count: usize = producers == 0 ? 0 : Producers.at(producers).count;
  // The list of producers may double, and so may the largest segment of a table.
  const growth = (count << 3) + ((<usize>IDMP_SIZE_MAX) << 2);
  return canAllocate(<usize>nameLength + keyLength + growth + RECORDS_BYTES);
}

/** Remembers a message as the producer's newest, in place of one with the same key, and returns it. */
export function remember(
  producers: Producers,
  name: usize,
  nameLength: u32,
  key: usize,
  keyLength: u32,
  ms: u64,
  seq: u64,
): Message {
  // An identifier may be far ahead of the clock.
  const expiresAt = min<u64>(ms, <u64>now) + <u64>producers.seconds * 1000;
  const found = findName(producers.names, name, nameLength);
  const producer =
    found != 0 ? Producer.at(found) : addProducer(producers, name, nameLength, expiresAt);
  const known = dictFind(producer.dict, key, keyLength);
  if (known != 0) forget(producer, known);
  else if (dictCount(producer.dict) >= producers.sizeMax) forget(producer, producer.oldest);

  const ptr = alloc(offsetof<Message>() + keyLength);
  const message = Message.at(ptr);
  message.keyLength = keyLength;
  message.next = 0;
  message.ms = ms;
  message.seq = seq;
  message.expiresAt = expiresAt;
  copyBytes(message.key, key, keyLength);
  dictFind(producer.dict, key, keyLength);
  dictInsertSearched(producer.dict, ptr);
  if (producer.oldest == 0) producer.oldest = ptr;
  else Message.at(producer.newest).next = ptr;
  producer.newest = ptr;
  producers.messages++;
  producers.bytes += MESSAGE_BYTES + keyLength;
  return message;
}

/** Creates a producer whose name `findName` has just not found. */
function addProducer(producers: Producers, name: usize, length: u32, dueAt: u64): Producer {
  const ptr = alloc(offsetof<Producer>());
  const producer = Producer.at(ptr);
  producer.nameLength = length;
  producer.name = nameCopy(name, length);
  producer.dueAt = dueAt;
  producer.owner = changetype<usize>(producers);
  producer.dict = dictNew(<u32>offsetof<Message>());
  producer.oldest = 0;
  insertName(producers.names, ptr);
  treeInsert(schedule, dueAt, ptr, ptr);
  producers.bytes += PRODUCER_BYTES + length;
  return producer;
}

/** Removes a message. It is nearly always the oldest. */
function forget(producer: Producer, ptr: usize): void {
  const message = Message.at(ptr);
  let previous: usize = 0;
  for (let at = producer.oldest; at != ptr; at = Message.at(at).next) previous = at;
  if (previous == 0) producer.oldest = message.next;
  else Message.at(previous).next = message.next;
  if (producer.newest == ptr) producer.newest = previous;
  dictFind(producer.dict, message.key, message.keyLength);
  dictRemoveFound(producer.dict);
  const producers = Producers.at(producer.owner);
  producers.messages--;
  producers.bytes -= MESSAGE_BYTES + message.keyLength;
  free(ptr);
}

/**
 * Removes the producer's messages that expire up to `time`, and the producer with the last one. Takes up to `budget`
 * steps, and returns how many.
 */
function forgetUpTo(producer: Producer, time: u64, budget: u32): u32 {
  let steps: u32 = 0;
  for (; producer.oldest != 0; steps++) {
    if (steps == budget || Message.at(producer.oldest).expiresAt > time) return steps;
    forget(producer, producer.oldest);
  }
  const producers = Producers.at(producer.owner);
  treeRemove(schedule, producer.dueAt, changetype<usize>(producer));
  findName(producers.names, producer.name, producer.nameLength);
  removeName(producers.names);
  producers.bytes -= PRODUCER_BYTES + producer.nameLength;
  dictFree(producer.dict);
  free(producer.name);
  free(changetype<usize>(producer));
  return steps;
}

/** Removes up to `budget` messages and returns how many. A result below `budget` means that none is left. */
export function clearProducers(producers: Producers, budget: u32): u32 {
  let steps: u32 = 0;
  while (steps < budget && producers.count > 0) {
    steps += forgetUpTo(producers.item(producers.count - 1), u64.MAX_VALUE, budget - steps);
  }
  return steps;
}

/** Removes expired messages of all streams in up to `budget` steps, and returns how many steps it took. */
export function expireMessages(budget: u32): u32 {
  let steps: u32 = 0;
  while (steps < budget && treeFirst(schedule) && TreeCursor.high <= <u64>now) {
    const ptr = TreeCursor.value;
    const producer = Producer.at(ptr);
    const dueAt = Message.at(producer.oldest).expiresAt;
    if (dueAt <= <u64>now) {
      steps += forgetUpTo(producer, <u64>now, budget - steps);
      continue;
    }
    if (!canAllocate(RECORDS_BYTES)) break;
    treeRemove(schedule, producer.dueAt, ptr);
    producer.dueAt = dueAt;
    treeInsert(schedule, dueAt, ptr, ptr);
    steps++;
  }
  return steps;
}

/** Returns a deep copy. The caller has checked the memory. */
export function copyProducers(source: Producers): usize {
  const target = newProducers(source.seconds, source.sizeMax);
  target.added = source.added;
  target.duplicates = source.duplicates;
  for (let i: u32 = 0; i < source.count; i++) {
    const producer = source.item(i);
    for (let at = producer.oldest; at != 0; at = Message.at(at).next) {
      const from = Message.at(at);
      const name = producer.name;
      const copy = remember(
        target,
        name,
        producer.nameLength,
        from.key,
        from.keyLength,
        from.ms,
        from.seq,
      );
      copy.expiresAt = from.expiresAt;
    }
  }
  return changetype<usize>(target);
}

/** Checks the invariants, for tests: counts, tables, lists and the schedule. */
export function checkProducers(producers: Producers): bool {
  let total: u32 = 0;
  for (let i: u32 = 0; i < producers.count; i++) {
    const producer = producers.item(i);
    if (treeFind(schedule, producer.dueAt, changetype<usize>(producer)) == 0) return false;
    let count: u32 = 0;
    for (let at = producer.oldest; at != 0; at = Message.at(at).next) {
      const message = Message.at(at);
      if (dictFind(producer.dict, message.key, message.keyLength) != at) return false;
      if (message.next == 0 && producer.newest != at) return false;
      count++;
    }
    if (count == 0 || count > producers.sizeMax || count != dictCount(producer.dict)) return false;
    total += count;
  }
  return total == producers.messages;
}
