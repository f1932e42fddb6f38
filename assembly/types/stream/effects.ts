/** Journals changes in consumer groups, as streamPropagateXCLAIM and similar functions in Redis 7.0's t_stream.c do. */
import { Arg } from "../../base/frame";
import { Database } from "../../keyspace/database";
import { Journal } from "../../keyspace/journal";
import { Consumer, Group, Nack } from "../../structures/stream/group";
import { ID_TEXT_MAX, writeId } from "../../structures/stream/id";

/** Space in the journal for one command without its names, in bytes. */
const AROUND_BYTES: usize = 512;

const idText: usize = memory.data(48, 16);

export function journalId(ms: u64, seq: u64): void {
  Journal.bytes(idText, writeId(idText, ms, seq));
}

/** Reserves space for one more command in the journal. Returns false when memory is short. */
export function reserveEffect(keyLength: u32, group: Group, consumerLength: u32): bool {
  const names = <usize>keyLength + group.nameLength + consumerLength;
  return Journal.reserve(names + AROUND_BYTES + ID_TEXT_MAX);
}

/**
 * Journals the current state of a delivery. The text of its identifier is at `idPtr`; 0: it is written from `ms` and
 * `seq`.
 */
export function journalClaim(
  database: Database,
  key: usize,
  keyLength: u32,
  group: Group,
  nack: Nack,
  ms: u64,
  seq: u64,
  idPtr: usize,
  idLength: u32,
): void {
  if (!Journal.begin(database.index, 14)) return;
  const consumer = Consumer.at(nack.consumer);
  Journal.word("XCLAIM");
  Journal.bytes(key, keyLength);
  Journal.bytes(group.name, group.nameLength);
  Journal.bytes(consumer.name, consumer.nameLength);
  Journal.int(0);
  if (idPtr != 0) Journal.bytes(idPtr, idLength);
  else journalId(ms, seq);
  Journal.word("TIME");
  Journal.int(nack.deliveredAt);
  Journal.word("RETRYCOUNT");
  Journal.int(<i64>nack.deliveries);
  Journal.word("FORCE");
  Journal.word("JUSTID");
  Journal.word("LASTID");
  journalId(group.lastMs, group.lastSeq);
}

/** Journals the group's last delivered identifier and its counter. */
export function journalGroup(database: Database, key: usize, keyLength: u32, group: Group): void {
  if (!Journal.begin(database.index, 7)) return;
  Journal.word("XGROUP");
  Journal.word("SETID");
  Journal.bytes(key, keyLength);
  Journal.bytes(group.name, group.nameLength);
  journalId(group.lastMs, group.lastSeq);
  Journal.word("ENTRIESREAD");
  Journal.int(group.entriesRead);
}

export function journalConsumer(
  database: Database,
  key: usize,
  keyLength: u32,
  group: Group,
  consumer: Consumer,
): void {
  if (!Journal.begin(database.index, 5)) return;
  Journal.word("XGROUP");
  Journal.word("CREATECONSUMER");
  Journal.bytes(key, keyLength);
  Journal.bytes(group.name, group.nameLength);
  Journal.bytes(consumer.name, consumer.nameLength);
}

// The functions below are for commands whose key is argument 1.

/** Returns the space in the journal for one of the commands below, in bytes. XDEL has no group. */
export function removalBytes(groupLength: u32): u64 {
  return <u64>Arg.length(1) + groupLength + 128;
}

/** Reserves space in the journal. Returns false when memory is short. */
export function reserveRemovals(bytes: u64): bool {
  return bytes < 0x7fffffff && Journal.reserve(<usize>bytes);
}

/** Begins a command of `count` arguments with its name and the key. Returns false when the journal is off. */
export function beginEffect(database: Database, name: string, count: u32): bool {
  if (!Journal.begin(database.index, count)) return false;
  Journal.word(name);
  Journal.bytes(Arg.ptr(1), Arg.length(1));
  return true;
}

export function journalAck(database: Database, group: Group, ms: u64, seq: u64): void {
  if (!beginEffect(database, "XACK", 4)) return;
  Journal.bytes(group.name, group.nameLength);
  journalId(ms, seq);
}

export function journalDelete(database: Database, ms: u64, seq: u64): void {
  if (beginEffect(database, "XDEL", 3)) journalId(ms, seq);
}
