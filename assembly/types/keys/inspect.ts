/** Provides data about one key for DEBUG OBJECT, which runs in the host. Behaviour: Redis 7.0 debug.c. */

import { Encoding, Inspect, Stat, ValueType } from "../../abi";
import { WIDTH } from "../../base/bucket";
import { writeText } from "../../base/bytes";
import { ClientState } from "../../base/client";
import { Arg, client, publishFrame, Streams } from "../../base/frame";
import { Stats } from "../../base/stats";
import { databaseAt, find } from "../../keyspace/database";
import { Entry } from "../../keyspace/entry";
import { slotOf } from "../../keyspace/keyspace";
import { writeValue } from "../../rdb/write-entry";
import { RdbWriter } from "../../rdb/writer";
import { Dict, dictCount, SegmentCell } from "../../structures/dict/layout";
import { dictOf } from "../../structures/hash/value";
import { QuickNode } from "../../structures/list/node";
import { viewList } from "../../structures/list/packed";
import { Quicklist } from "../../structures/list/quicklist";
import { BigSortedSet } from "../../structures/sorted-set/value";
import { encodingName, idleSeconds, referenceCount } from "./object";

const ENCODING_NAME_MAX: u32 = 16;

/**
 * Examines the key at argument `index` of the current host command, without updating its access clock. An expired key
 * counts as existing until it is deleted. With `counts`, the access counts as a hit or a miss. Writes the words of
 * `Inspect` and the name of the encoding to the output region. Returns 0 when the key does not exist.
 */
export function inspect(index: u32, serialize: i32, counts: i32): i32 {
  const database = databaseAt(ClientState.at(client).database);
  const key = Arg.ptr(index);
  const length = Arg.length(index);
  const e = find(database, slotOf(key, length), key, length);
  if (counts != 0) Stats.add(e == 0 ? Stat.KeyspaceMisses : Stat.KeyspaceHits, 1);
  if (e == 0) return 0;
  const serializedLength = serialize != 0 ? lengthInRdb(e) : 0;
  const output = Streams.output;
  output.length = 0;
  const at = output.spaceFor(((<usize>Inspect.Size) << 2) + ENCODING_NAME_MAX);
  store<u32>(at, Entry.type(e), Inspect.Type << 2);
  store<u32>(at, idleSeconds(e), Inspect.IdleSeconds << 2);
  store<u32>(at, <u32>referenceCount(e), Inspect.References << 2);
  store<u32>(at, Entry.expires(e) ? 1 : 0, Inspect.Expires << 2);
  store<u32>(at, <u32>e, Inspect.Address << 2);
  store<u32>(at, serializedLength, Inspect.SerializedLength << 2);
  if (Entry.type(e) == ValueType.List)
    inspectList(at, viewList(Entry.encoding(e), Entry.pointer(e)));
  inspectTable(at, tableOf(e));
  const words = (<usize>Inspect.Size) << 2;
  output.length = words + writeText(at + words, encodingName(e));
  publishFrame();
  return 1;
}

/** Returns the hash table of the value, or 0. */
function tableOf(e: usize): usize {
  const encoding = Entry.encoding(e);
  if (encoding == Encoding.SkipList) return BigSortedSet.of(Entry.pointer(e)).dict;
  const isTable = encoding == Encoding.HashTable || encoding == Encoding.HashTableEx;
  return isTable ? dictOf(encoding, Entry.pointer(e)) : 0;
}

function inspectTable(at: usize, table: usize): void {
  let segments: u32 = 0;
  let buckets: u32 = 0;
  const cells: u32 = table == 0 ? 0 : 1 << Dict.depth(table);
  for (let index: u32 = 0; index < cells; segments++) {
    const cell = SegmentCell.first(table) + (index << 3);
    buckets += SegmentCell.count(cell);
    index += cells >> SegmentCell.depth(cell);
  }
  store<u32>(at, table == 0 ? 0 : dictCount(table), Inspect.TableRecords << 2);
  store<u32>(at, segments, Inspect.TableSegments << 2);
  store<u32>(at, buckets * WIDTH, Inspect.TablePlaces << 2);
}

function inspectList(at: usize, ptr: usize): void {
  const list = Quicklist.at(ptr);
  let nodes: u32 = 0;
  let bytes: u32 = 0;
  for (let node = list.head; node != 0; node = QuickNode.at(node).next) {
    nodes++;
    bytes += QuickNode.at(node).bytes;
  }
  store<u32>(at, list.count, Inspect.ListElements << 2);
  store<u32>(at, nodes, Inspect.ListNodes << 2);
  store<i32>(at, list.fill, Inspect.ListFill << 2);
  store<u32>(at, bytes, Inspect.ListBytes << 2);
}

/** Returns the length of the value in an RDB file, by writing it. Returns 0 when memory is short. */
function lengthInRdb(e: usize): u32 {
  const output = Streams.output;
  output.length = 0;
  RdbWriter.begin(output);
  writeValue(e);
  const length = RdbWriter.failed ? 0 : <u32>output.length;
  output.clear();
  return length;
}
