/** Writes a Bloom filter as BF.LOADCHUNK commands: see `assembly/types/bloom/chunks.ts`. */
import { SaveCursor, StepLimits } from "../rdb/save-cursor";
import { RdbWriter } from "../rdb/writer";
import { Filter, Layer } from "../structures/bloom/filter";
import { headerLength, writeFilterHeader } from "../structures/bloom/header";
import { CommandWriter } from "./command-writer";

const CHUNK_BYTES: u32 = 64 << 10;

/** The cursor's `node` is the layer, `index` the offset in it, and `at` the cursor of the last chunk. */
export function rewriteBloom(cursor: SaveCursor): bool {
  if (cursor.step == 0) {
    cursor.step = 1;
    cursor.at = 1;
    cursor.node = changetype<usize>(Filter.at(cursor.ptr).first);
    rewriteHeader(Filter.at(cursor.ptr));
  }
  while (true) {
    const layer = changetype<Layer>(cursor.node);
    const length = min(<u32>layer.length - cursor.index, CHUNK_BYTES);
    cursor.at += length;
    CommandWriter.keyed("BF.LOADCHUNK");
    CommandWriter.int(cursor.at);
    CommandWriter.bytes(layer.bitsPtr + cursor.index, length);
    CommandWriter.end();
    cursor.index += length;
    if (cursor.index == <u32>layer.length) {
      if (!layer.next.exists) return true;
      cursor.node = changetype<usize>(layer.next);
      cursor.index = 0;
    }
    if (StepLimits.countElement()) return false;
  }
}

function rewriteHeader(filter: Filter): void {
  const length = headerLength(filter);
  CommandWriter.keyed("BF.LOADCHUNK");
  CommandWriter.int(1);
  CommandWriter.beginLong(length);
  const at = RdbWriter.spaceFor(length);
  if (at != 0) {
    writeFilterHeader(filter, at);
    RdbWriter.advance(length);
  }
  CommandWriter.endLong();
  CommandWriter.end();
}
