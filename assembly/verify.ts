/**
 * Additional exports of the two test builds of the engine. They let tests use individual data structures directly and
 * check their invariants.
 */

import { comparisonCount } from "./base/bytes";
import { Dict } from "./structures/dict/layout";
import { TreeCursor } from "./structures/id-tree/id-tree";

export { hash32 } from "./base/hash";
export {
  alloc,
  beginCheckedAllocations,
  canAllocate,
  checkMemory,
  endCheckedAllocations,
  free,
  limitMemoryChecks,
  resize,
  slabSlackBytes,
  usableSize,
  usedMemory,
} from "./base/memory";
export { initMemory, memoryLeft, memoryMax } from "./base/pages";
export { sha1Final, sha1Init, sha1Update } from "./base/sha1";
export { chosenBytes } from "./base/sparse-slabs";
export { arcSine, cosine, sine } from "./base/trigonometry";
export { VERIFY } from "./config";
export { forceDefrag, forceWindow } from "./defrag/pace";
export { checkDatabases, countDetours } from "./keyspace/check";
export { crc16, keySlot } from "./protocol/crc16";
export { parseDouble, parsedDouble, writeDouble, writeDouble17 } from "./protocol/double";
export { globMatch } from "./protocol/glob";
export { incrByFloatText, writeHumanDouble } from "./protocol/long-double";
export { int64Length, parsedInt64, parseInt64, textOfEight, writeInt64 } from "./protocol/number";
export { crc64 } from "./rdb/crc64";
export { lzfCompress, lzfDecompress } from "./rdb/lzf";
export { checkDict } from "./structures/dict/check";
export {
  dictBytes,
  dictFind,
  dictFree,
  dictInsertSearched,
  dictNew,
  dictRemoveFound,
  dictReplaceFound,
  dictTakeAny,
} from "./structures/dict/dict";
export { dictCount } from "./structures/dict/layout";
export { dictRandom } from "./structures/dict/random";
export { dictNext, dictScan } from "./structures/dict/walk";
export { countNameUses } from "./structures/hash/field-names";
export {
  checkListpack,
  lpAppend,
  lpAppendInteger,
  lpBytes,
  lpCount,
  lpDelete,
  lpFind,
  lpFirst,
  lpInsert,
  lpNext,
  lpPrepend,
  lpReplaceInteger,
  lpSeek,
  lpValid,
  newListpack,
} from "./structures/listpack";
export { entryBefore, lpEntryBytes, lpEquals } from "./structures/listpack-element";

/** Returns the high half of the identifier at which the last search or step in a tree has ended. */
export function treeHigh(): u64 {
  return TreeCursor.high;
}

/** Returns the position at which `dictNext` continues. */
export function dictAt(): u64 {
  return Dict.at;
}
export function dictCursor(): u64 {
  return Dict.cursor;
}
/** Counted only in the build with assertions. */
export function dictPlaced(): u32 {
  return Dict.placed;
}
export function comparisons(): u32 {
  return comparisonCount;
}
export function dictVisited(): u32 {
  return Dict.visited;
}

export { treeInsert, treePop, treeRemove } from "./structures/id-tree/change";
export { checkTree } from "./structures/id-tree/check";
export {
  treeCount,
  treeFind,
  treeInit,
  treeNext,
  treeSeek,
  treeSeekBack,
} from "./structures/id-tree/id-tree";
export { countBucketSums } from "./structures/series/sum-bucket";
