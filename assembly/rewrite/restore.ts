/**
 * Writes a module value as a RESTORE command, for values that no other commands can recreate completely. The payload's
 * length must precede the payload, so the value is serialized twice and the first pass only measures it. The type's
 * save function must not change the cursor's `at`, `soonest` and `group`.
 */
import { ByteStream } from "../base/frame";
import { crc64 } from "../rdb/crc64";
import { RDB_VERSION, RdbType } from "../rdb/format";
import { FOOTER_BYTES } from "../rdb/payload";
import { SaveCursor } from "../rdb/save-cursor";
import { writeSome } from "../rdb/write-entry";
import { RdbWriter } from "../rdb/writer";
import { CommandWriter } from "./command-writer";

export function rewriteAsRestore(cursor: SaveCursor): bool {
  const stream = changetype<ByteStream>(RdbWriter.stream);
  let start = stream.length;
  if (cursor.group == 0) {
    const isMeasured = writeSome(cursor);
    cursor.at += stream.length - start;
    stream.length = start;
    if (!isMeasured) return false;
    CommandWriter.keyed("RESTORE");
    CommandWriter.word("0");
    CommandWriter.beginLong(<u32>cursor.at + 1 + FOOTER_BYTES);
    CommandWriter.end();
    cursor.begin(cursor.type, cursor.encoding, cursor.ptr);
    cursor.group = 1;
    start = stream.length;
    RdbWriter.byte(RdbType.Module2);
  }
  const isDone = writeSome(cursor);
  if (isDone) RdbWriter.u16(RDB_VERSION);
  cursor.soonest = crc64(cursor.soonest, stream.base + start, <i32>(stream.length - start));
  if (!isDone) return false;
  RdbWriter.u64(cursor.soonest);
  CommandWriter.endLong();
  return true;
}
