/**
 * BF.SCANDUMP and BF.LOADCHUNK. The first chunk is the filter's header, with cursor 1. The remaining chunks contain the
 * bit arrays of the layers, and never span two layers. The cursor of such a chunk is its end offset in the concatenated
 * bit arrays, plus 1.
 */
import { Arg, slot } from "../../base/frame";
import { Journal } from "../../keyspace/journal";
import { currentDatabase, willChange } from "../../keyspace/keyspace";
import { ParseArg } from "../../protocol/arguments";
import { parsedInt64 } from "../../protocol/number";
import {
  replyArray,
  replyBulk,
  replyBulkSpace,
  replyError,
  replyInt,
  replyOk,
  replyOutOfMemory,
} from "../../protocol/reply";
import { Filter, markUnfinished } from "../../structures/bloom/filter";
import {
  filterOfHeader,
  headerLength,
  measureHeader,
  writeFilterHeader,
} from "../../structures/bloom/header";
import {
  countChange,
  existingFilter,
  findForRead,
  findForWrite,
  mayTake,
  storeFilter,
} from "./common";

const CHUNK_BYTES_MAX: u32 = 16 << 20;
const BAD_CURSOR = "ERR Second argument must be numeric";
const BAD_DATA = "ERR received bad data";

/** The address that `seek` has found. */
let foundPtr: usize = 0;

/** Finds the byte at `offset` of all layers. Returns how many its layer has from there on; 0: there is no such byte. */
function seek(filter: Filter, offset: u64): u32 {
  for (let layer = filter.first; layer.exists; layer = layer.next) {
    if (offset < layer.length) {
      foundPtr = layer.bitsPtr + <usize>offset;
      return <u32>(layer.length - offset);
    }
    offset -= layer.length;
  }
  return 0;
}

export function bfScanDump(): void {
  const filter = existingFilter(findForRead());
  if (!filter || !ParseArg.integerOr(2, BAD_CURSOR)) return;
  const cursor = parsedInt64();
  replyArray(2);
  if (cursor == 0) {
    replyInt(1);
    const at = replyBulkSpace(headerLength(filter));
    if (at != 0) writeFilterHeader(filter, at);
    return;
  }
  const length = min(seek(filter, <u64>(cursor - 1)), CHUNK_BYTES_MAX);
  replyInt(length == 0 ? 0 : cursor + length);
  replyBulk(foundPtr, length);
}

export function bfLoadChunk(): void {
  if (!ParseArg.integerOr(2, BAD_CURSOR)) return;
  const cursor = parsedInt64();
  const e = findForWrite();
  if (!(e == 0 && cursor == 1 ? loadHeader() : loadBits(e, cursor))) return;
  Journal.verbatim(currentDatabase().index);
  replyOk();
}

/** Returns false after an error reply, as `loadBits` does. */
function loadHeader(): bool {
  const bytes = measureHeader(Arg.ptr(3), Arg.length(3));
  const filter = bytes != 0 && mayTake(bytes) ? filterOfHeader(Arg.ptr(3)) : null;
  if (filter) {
    markUnfinished(filter);
    storeFilter(filter);
  } else if (bytes == 0) replyError(BAD_DATA);
  else replyOutOfMemory();
  return filter != null;
}

function loadBits(e: usize, cursor: i64): bool {
  const filter = existingFilter(e);
  if (!filter) return false;
  const length = Arg.length(3);
  if (cursor <= <i64>length || length == 0 || seek(filter, <u64>(cursor - 1 - length)) < length) {
    replyError(BAD_DATA);
    return false;
  }
  willChange(currentDatabase(), slot, e);
  memory.copy(foundPtr, Arg.ptr(3), length);
  countChange();
  return true;
}
