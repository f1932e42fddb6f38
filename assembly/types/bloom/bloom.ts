/**
 * Dispatches the Bloom filter commands and implements the read-only ones. They follow the documentation of Redis 8.8.
 */
import { ValueType } from "../../abi";
import { writeText } from "../../base/bytes";
import { Arg, argc, resp3 } from "../../base/frame";
import { Command } from "../../command-ids";
import { Entry } from "../../keyspace/entry";
import { rejectType } from "../../keyspace/keyspace";
import { writeDouble } from "../../protocol/double";
import { writeUint64 } from "../../protocol/number";
import {
  replyArray,
  replyBoolean,
  replyBulk,
  replyError,
  replyInt,
  replyMap,
  replyNull,
  replySimple,
} from "../../protocol/reply";
import {
  FILTER_HEAD_BYTES,
  Filter,
  filterHas,
  LAYER_HEAD_BYTES,
} from "../../structures/bloom/filter";
import { bfAdd, bfInsert } from "./add";
import { bfLoadChunk, bfScanDump } from "./chunks";
import { existingFilter, findForRead, rejectUnfinished } from "./common";
import { bfReserve } from "./create";

export function runBloom(id: u32): void {
  switch (id) {
    case Command.BfReserve:
      return bfReserve();
    case Command.BfAdd:
      return bfAdd(false);
    case Command.BfMAdd:
      return bfAdd(true);
    case Command.BfInsert:
      return bfInsert();
    case Command.BfExists:
      return bfExists(false);
    case Command.BfMExists:
      return bfExists(true);
    case Command.BfCard:
      return bfCard();
    case Command.BfInfo:
      return bfInfo();
    case Command.BfDebug:
      return bfDebug();
    case Command.BfScanDump:
      return bfScanDump();
    case Command.BfLoadChunk:
      return bfLoadChunk();
    default:
      unreachable();
  }
}

/** A key of another type has no items, as in Redis. */
function bfExists(isList: bool): void {
  const e = findForRead();
  const isFilter = e != 0 && Entry.type(e) == ValueType.Bloom;
  if (isFilter && rejectUnfinished(e)) return;
  if (isList) replyArray(argc - 2);
  for (let i: u32 = 2; i < argc; i++)
    replyBoolean(isFilter && filterHas(Filter.at(Entry.pointer(e)), Arg.ptr(i), Arg.length(i)));
}

function bfCard(): void {
  const e = findForRead();
  if (!rejectType(e, ValueType.Bloom)) replyInt(e == 0 ? 0 : Filter.at(Entry.pointer(e)).items);
}

/** BF.INFO key [CAPACITY | SIZE | FILTERS | ITEMS | EXPANSION] */
function bfInfo(): void {
  const filter = existingFilter(findForRead());
  if (!filter) return;
  let capacity: u64 = 0;
  let size: u64 = FILTER_HEAD_BYTES;
  for (let layer = filter.first; layer.exists; layer = layer.next) {
    capacity += layer.capacity;
    size += layer.length + LAYER_HEAD_BYTES;
  }
  if (argc == 2) replyMap(5);
  hasField = false;
  if (beginField("capacity", "Capacity")) replyInt(capacity);
  if (beginField("size", "Size")) replyInt(size);
  if (beginField("filters", "Number of filters")) replyInt(filter.layerCount);
  if (beginField("items", "Number of items inserted")) replyInt(filter.items);
  if (beginField("expansion", "Expansion rate")) {
    if (filter.isFixed) replyNull();
    else replyInt(filter.expansion);
  }
  if (!hasField) replyError("ERR invalid information value");
}

let hasField: bool = false;

/** Returns whether BF.INFO is asked for this field. In RESP2, a single field comes without its name. */
function beginField(option: string, name: string): bool {
  if (argc > 3 || (argc == 3 && !Arg.is(2, option))) return false;
  hasField = true;
  if (argc == 3 && !resp3) {
    replyArray(1);
    return true;
  }
  if (argc == 3) replyMap(1);
  replySimple(name);
  return true;
}

const line: usize = memory.data(256, 16);

function bfDebug(): void {
  const filter = existingFilter(findForRead());
  if (!filter) return;
  replyArray(1 + filter.layerCount);
  replyBulk(line, <u32>(writeField(line, "size:", filter.items) - line));
  for (let layer = filter.first; layer.exists; layer = layer.next) {
    let at = writeField(line, "bytes:", layer.length);
    at = writeField(at, " bits:", layer.bitCount);
    at = writeField(at, " hashes:", layer.positions);
    at = writeField(at, " hashwidth:64 capacity:", layer.capacity);
    at = writeField(at, " size:", layer.items);
    at += writeText(at, " ratio:");
    at += writeDouble(at, layer.errorRate, false);
    replyBulk(line, <u32>(at - line));
  }
}

function writeField(at: usize, name: string, value: u64): usize {
  const valuePtr = at + writeText(at, name);
  return valuePtr + writeUint64(valuePtr, value);
}
