/**
 * Reads stream values of RDB files (rdb.c):
 *
 *   count { 16-byte key, listpack }  length  last id  [first id  largest deleted id  entries added]
 *     groups  [producers]
 *   group: name  last id  [entries read]  count { id, i64 time, deliveries }  count { consumer }  [count { id }]
 *   consumer: name  i64 seen  [i64 active]  count { id }
 *
 * The parts in brackets exist since the type StreamListpacks2, except for "active" (StreamListpacks3), producers
 * (StreamListpacks4, Redis 8.6) and the list at the end of a group (StreamListpacks5, Redis 8.8). Identifiers are pairs
 * of lengths; only keys of listpacks and the lists of deliveries have them as 16 big-endian bytes.
 *
 * The list at the end of a group has the deliveries that XNACK has released, in that order. They have no consumer.
 * Producers: see stream-producers.ts.
 */
import { Encoding } from "../abi";
import { canAllocate, free } from "../base/memory";
import { treeInsert } from "../structures/id-tree/change";
import { treeCount, treeFind } from "../structures/id-tree/id-tree";
import { addNack, assignNack, DELIVERY_BYTES } from "../structures/stream/deliveries";
import {
  addConsumer,
  addGroup,
  Consumer,
  findConsumer,
  findGroup,
  Group,
  Nack,
} from "../structures/stream/group";
import { entriesUpTo } from "../structures/stream/group-lag";
import { entriesOf } from "../structures/stream/node";
import { newStream, Stream } from "../structures/stream/stream";
import { StreamWalk } from "../structures/stream/walk";
import { RdbType } from "./format";
import { Loading } from "./read-value-state";
import { RdbReader, RdbString } from "./reader";
import { readStreamNode } from "./stream-node";
import { readProducer, readProducersBegin, readProducersEnd } from "./stream-producers";

const ID_BYTES: u32 = 16;
/** The most bytes that a record takes in addition to its name, including the nodes that three trees may need for it. */
const RECORD_BYTES: usize = DELIVERY_BYTES;

/** What is read next: a listpack, a delivery, or the beginning of a list. */
enum Step {
  Node = 0,
  Facts = 1,
  Group = 2,
  Pending = 3,
  Consumers = 4,
  Consumer = 5,
  Owned = 6,
  /** Deliveries without a consumer. */
  Released = 7,
  Producers = 8,
  Producer = 9,
  ProducersEnd = 10,
}

/** How many elements of each surrounding list are not read yet. */
let nodesLeft: u64 = 0;
let groupsLeft: u64 = 0;
let pendingLeft: u64 = 0;
let consumersLeft: u64 = 0;
let ownedLeft: u64 = 0;
let releasedLeft: u64 = 0;
let producersLeft: u64 = 0;
let group: usize = 0;
let consumer: usize = 0;
/** How many deliveries of the group have a consumer, or are released. */
let ownedCount: u32 = 0;
/** Entries in the listpacks so far. */
let entryCount: u64 = 0;

/** Begins reading a value of the RDB type: see `Loading` in read-value-state.ts. */
export function beginStream(_type: u32): bool {
  if (!RdbReader.length()) return false;
  if (!hasMemory(RECORD_BYTES)) return false;
  nodesLeft = RdbReader.value;
  entryCount = 0;
  Loading.ptr = changetype<usize>(newStream());
  Loading.encoding = Encoding.Stream;
  Loading.left = 1;
  Loading.state = nodesLeft > 0 ? Step.Node : Step.Facts;
  return true;
}

function hasMemory(bytes: usize): bool {
  return canAllocate(bytes) || RdbReader.outOfMemory();
}

/** Reads one more element. */
export function continueStream(): bool {
  const stream = Stream.at(Loading.ptr);
  switch (<u32>Loading.state) {
    case Step.Node:
      return readNode(stream);
    case Step.Facts:
      return readFacts(stream);
    case Step.Group:
      return readGroup(stream);
    case Step.Pending:
      return readPending();
    case Step.Consumers:
      return readConsumers();
    case Step.Consumer:
      return readConsumer();
    case Step.Owned:
      return readOwned();
    case Step.Released:
      return readReleased();
    default:
      return readProducers(stream);
  }
}

/** Selects the next step. */
function setStep(step: Step): bool {
  Loading.state = step;
  // The caller subtracts one.
  Loading.left = 2;
  return true;
}

let ms: u64 = 0;
let seq: u64 = 0;

/** Reads an identifier that is stored as two lengths. */
function readId(): bool {
  if (!RdbReader.length()) return false;
  const high = RdbReader.value;
  if (!RdbReader.length()) return false;
  ms = high;
  seq = RdbReader.value;
  return true;
}

/** Reads an identifier that is stored as 16 bytes. */
function readPacked(): bool {
  const at = RdbReader.at;
  if (!RdbReader.skip(ID_BYTES)) return false;
  ms = bswap<u64>(load<u64>(at));
  seq = bswap<u64>(load<u64>(at, 8));
  return true;
}

function readNode(stream: Stream): bool {
  if (!RdbReader.string(0)) return false;
  const isKey = RdbString.length == ID_BYTES;
  if (isKey) {
    ms = bswap<u64>(load<u64>(RdbString.ptr));
    seq = bswap<u64>(load<u64>(RdbString.ptr, 8));
  }
  free(RdbString.owned);
  if (!isKey) return RdbReader.corrupt();
  if (!RdbReader.string(0)) return false;
  const kept = keepNode(stream);
  free(RdbString.owned);
  if (!kept) return false;
  nodesLeft--;
  return setStep(nodesLeft > 0 ? Step.Node : Step.Facts);
}

/** Adds the entries of the listpack in `RdbString` to the stream. */
function keepNode(stream: Stream): bool {
  const node = readStreamNode(ms, seq, RECORD_BYTES);
  if (node == 0) return false;
  entryCount += <u64>entriesOf(node);
  if (treeInsert(stream.nodes, ms, seq, node)) return true;
  free(node);
  return RdbReader.corrupt();
}

function readFacts(stream: Stream): bool {
  if (!RdbReader.length()) return false;
  const length = RdbReader.value;
  if (!readId()) return false;
  const lastMs = ms;
  const lastSeq = seq;
  const old = Loading.rdbType == <u32>RdbType.StreamListpacks;
  if (!old) {
    if (!readId()) return false;
    stream.firstMs = ms;
    stream.firstSeq = seq;
    if (!readId()) return false;
    stream.maxDeletedMs = ms;
    stream.maxDeletedSeq = seq;
    if (!RdbReader.length()) return false;
    stream.entriesAdded = RdbReader.value;
  }
  if (!RdbReader.length()) return false;
  // Release candidates of Redis 5.0 sometimes stored lengths that were too high. Redis uses the stored length; Atoll
  // uses the number of entries that it has counted.
  if (length != 0 && stream.nodesCount == 0) return RdbReader.corrupt();
  groupsLeft = RdbReader.value;
  stream.length = entryCount;
  stream.lastMs = lastMs;
  stream.lastSeq = lastSeq;
  if (old) countAnew(stream);
  return nextGroup();
}

/** Continues after a group. */
function nextGroup(): bool {
  if (groupsLeft > 0) return setStep(Step.Group);
  return Loading.rdbType < <u32>RdbType.StreamListpacks4 || setStep(Step.Producers);
}

/** Computes the counters that streams have since Redis 7.0. */
function countAnew(stream: Stream): void {
  stream.entriesAdded = stream.length;
  StreamWalk.begin(stream, 0, 0, u64.MAX_VALUE, u64.MAX_VALUE, false);
  const found = StreamWalk.step();
  stream.firstMs = found ? StreamWalk.ms : u64.MAX_VALUE;
  stream.firstSeq = found ? StreamWalk.seq : u64.MAX_VALUE;
}

function readGroup(stream: Stream): bool {
  if (!RdbReader.string(0)) return false;
  const ptr = RdbString.ptr;
  const length = RdbString.length;
  const owned = RdbString.owned;
  const done = readGroupFacts(stream, ptr, length);
  free(owned);
  return done;
}

function readGroupFacts(stream: Stream, ptr: usize, length: u32): bool {
  if (!readId()) return false;
  let entriesRead: i64 = 0;
  if (Loading.rdbType == <u32>RdbType.StreamListpacks) entriesRead = entriesUpTo(stream, ms, seq);
  else {
    if (!RdbReader.length()) return false;
    entriesRead = <i64>RdbReader.value;
  }
  if (!RdbReader.length() || !hasMemory(<usize>length + RECORD_BYTES)) return false;
  if (findGroup(stream, ptr, length) != 0) return RdbReader.corrupt();
  pendingLeft = RdbReader.value;
  ownedCount = 0;
  group = changetype<usize>(addGroup(stream, ptr, length, ms, seq, entriesRead));
  return setStep(pendingLeft > 0 ? Step.Pending : Step.Consumers);
}

function readPending(): bool {
  if (!readPacked()) return false;
  const at = RdbReader.at;
  if (!RdbReader.skip(8)) return false;
  const time = load<i64>(at);
  if (!RdbReader.length() || !hasMemory(RECORD_BYTES)) return false;
  if (treeFind(Group.at(group).pending, ms, seq) != 0) return RdbReader.corrupt();
  addNack(Group.at(group), ms, seq, time, RdbReader.value);
  pendingLeft--;
  return setStep(pendingLeft > 0 ? Step.Pending : Step.Consumers);
}

function readConsumers(): bool {
  if (!RdbReader.length()) return false;
  consumersLeft = RdbReader.value;
  releasedLeft = 0;
  return consumersLeft > 0 ? setStep(Step.Consumer) : endConsumers();
}

function endConsumers(): bool {
  return Loading.rdbType < <u32>RdbType.StreamListpacks5 ? endGroup() : setStep(Step.Released);
}

/** Ends a group: every delivery must have a consumer or be released. */
function endGroup(): bool {
  if (ownedCount != treeCount(Group.at(group).pending)) return RdbReader.corrupt();
  groupsLeft--;
  return nextGroup();
}

function readConsumer(): bool {
  if (!RdbReader.string(0)) return false;
  const ptr = RdbString.ptr;
  const length = RdbString.length;
  const owned = RdbString.owned;
  const done = readConsumerFacts(ptr, length);
  free(owned);
  return done;
}

function readConsumerFacts(ptr: usize, length: u32): bool {
  const at = RdbReader.at;
  const bytes: usize = Loading.rdbType >= <u32>RdbType.StreamListpacks3 ? 16 : 8;
  if (!RdbReader.skip(bytes) || !RdbReader.length()) return false;
  if (!hasMemory(<usize>length + RECORD_BYTES)) return false;
  if (findConsumer(Group.at(group), ptr, length) != 0) return RdbReader.corrupt();
  ownedLeft = RdbReader.value;
  consumer = changetype<usize>(addConsumer(Group.at(group), ptr, length, load<i64>(at)));
  // Older types have only one time, which Redis takes for both.
  Consumer.at(consumer).activeTime = load<i64>(at + bytes - 8);
  return ownedLeft > 0 ? setStep(Step.Owned) : endConsumer();
}

function endConsumer(): bool {
  consumersLeft--;
  return consumersLeft > 0 ? setStep(Step.Consumer) : endConsumers();
}

function readOwned(): bool {
  if (!giveDelivery()) return false;
  ownedLeft--;
  return ownedLeft > 0 ? setStep(Step.Owned) : endConsumer();
}

/** Reads the identifier of a delivery and gives it to the current consumer, or releases it if there is none. */
function giveDelivery(): bool {
  if (!readPacked() || !hasMemory(RECORD_BYTES)) return false;
  const nack = treeFind(Group.at(group).pending, ms, seq);
  if (nack == 0 || Nack.at(nack).turn != 0) return RdbReader.corrupt();
  assignNack(
    Group.at(group),
    Nack.at(nack),
    consumer,
    ms,
    seq,
    consumer == 0 ? 0 : Nack.at(nack).deliveredAt,
  );
  ownedCount++;
  return true;
}

/** Reads how many deliveries have no consumer, or one of them. */
function readReleased(): bool {
  if (releasedLeft > 0) {
    if (!giveDelivery()) return false;
    releasedLeft--;
    return releasedLeft > 0 ? setStep(Step.Released) : endGroup();
  }
  if (!RdbReader.length() || !hasMemory(RECORD_BYTES)) return false;
  releasedLeft = RdbReader.value;
  if (releasedLeft == 0) return endGroup();
  consumer = 0;
  return setStep(Step.Released);
}

/** Reads the next part of the producers. */
function readProducers(stream: Stream): bool {
  if (Loading.state == Step.ProducersEnd) return readProducersEnd(stream);
  if (Loading.state == Step.Producers) {
    if (!readProducersBegin(stream)) return false;
    producersLeft = RdbReader.value;
  } else {
    if (!readProducer(stream)) return false;
    producersLeft--;
  }
  return setStep(producersLeft > 0 ? Step.Producer : Step.ProducersEnd);
}
