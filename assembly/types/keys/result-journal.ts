/**
 * Journals a collection that a command has stored, instead of the command: as DEL, then ZADD or RPUSH in pieces. That
 * is for commands which a replica may not know, or may calculate differently.
 */
import { Arg } from "../../base/frame";
import { Journal } from "../../keyspace/journal";
import { currentDatabase } from "../../keyspace/keyspace";

/** Maximum number of elements per command. */
const PIECE_ELEMENTS: u32 = 1000;
/** For the headers of an element, and a score. */
const ELEMENT_BYTES: u64 = 80;

export class ResultJournal {
  /**
   * Reserves space for `count` elements of `bytes` in total, under the key at argument `keyAt`. Must precede the
   * change. Returns false when memory is short.
   */
  static reserve(keyAt: u32, count: u32, bytes: u64): bool {
    // The further commands are the last piece, DEL, and the DEL of a target that has expired.
    const commands = <u64>(count / PIECE_ELEMENTS) + 3;
    bytes += commands * (<u64>Arg.length(keyAt) + 128) + <u64>count * ELEMENT_BYTES;
    return Journal.reserve(<usize>min<u64>(bytes, 0xe0000000));
  }

  static deletion(keyAt: u32): void {
    Journal.keyed(currentDatabase().index, "DEL", Arg.ptr(keyAt), Arg.length(keyAt));
  }

  /** Begins a command if element `index` of `count` is the first of a piece. The caller then writes its `words`. */
  static beforeElement(name: string, keyAt: u32, index: u32, count: u32, words: u32): void {
    if (index % PIECE_ELEMENTS != 0) return;
    Journal.begin(currentDatabase().index, 2 + min(count - index, PIECE_ELEMENTS) * words);
    Journal.word(name);
    Journal.bytes(Arg.ptr(keyAt), Arg.length(keyAt));
  }
}
