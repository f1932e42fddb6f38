/** The output formats of a snapshot: an RDB file, the commands that recreate the data set, or a digest. */
import { Family, SnapshotForm } from "../abi";
import { DigestForm } from "../digest/digest";
import { Entry } from "../keyspace/entry";
import { LaterValues } from "../rdb/later-values";
import { SaveCursor } from "../rdb/save-cursor";
import { writeHeader, writeRecord, writeSome } from "../rdb/write-entry";
import { CommandWriter } from "../rewrite/command-writer";
import { rewriteEntry, rewriteSome } from "../rewrite/entry";
import { SavedDatabase, writeSelect } from "./saved-databases";

export class RecordForm {
  static current: SnapshotForm = SnapshotForm.Rdb;
  static family: Family = Family.Redis;

  @inline private static get isRdb(): bool {
    return RecordForm.current == SnapshotForm.Rdb;
  }

  @inline static get isDigest(): bool {
    return RecordForm.current == SnapshotForm.Digest;
  }

  /**
   * Switches the output to the database `saved`, unless it is `before`, the one already selected. Returns its number.
   */
  static select(saved: SavedDatabase, before: i32): i32 {
    if (RecordForm.isRdb) return writeSelect(saved, before);
    if (RecordForm.isDigest) DigestForm.database = saved.index;
    else if (before != <i32>saved.index) {
      CommandWriter.begin("SELECT");
      CommandWriter.int(saved.index);
      CommandWriter.end();
    }
    return <i32>saved.index;
  }

  /** Writes a whole entry. */
  static write(e: usize): void {
    if (RecordForm.isDigest) {
      DigestForm.addEntry(e);
      return;
    }
    LaterValues.count(e);
    if (RecordForm.isRdb) writeRecord(e);
    else rewriteEntry(e);
  }

  /** Begins an entry that `continueWriting` writes in steps. */
  static begin(e: usize, cursor: SaveCursor): void {
    if (RecordForm.isDigest) DigestForm.beginBig();
    else LaterValues.count(e);
    if (RecordForm.isRdb) writeHeader(e);
    cursor.begin(Entry.type(e), Entry.encoding(e), Entry.pointer(e));
  }

  /** Writes the next part of the entry, and returns true once the entry is complete. */
  static continueWriting(e: usize, cursor: SaveCursor): bool {
    if (RecordForm.isDigest) return DigestForm.continueBig(e, cursor);
    return RecordForm.isRdb ? writeSome(cursor) : rewriteSome(e, cursor);
  }
}
