/**
 * The progress of saving one value. A value is saved in steps, which are limited by `StepLimits`; it must not change
 * between two steps. The file of each type has a function for it (`saveSet` and so on), which continues at the cursor
 * and returns whether the value is saved completely.
 */
import { ByteStream } from "../base/frame";
import { RAW_HEADER } from "../base/pending-input";
import { Dict } from "../structures/dict/layout";
import { dictNext } from "../structures/dict/walk";
import { RdbWriter } from "./writer";

const PIECE_BYTES: u32 = 65536;

@unmanaged
export class SaveCursor {
  /** Place in a dict. */
  at: u64;
  /** For a hash with expiring fields: the soonest expiry time. */
  soonest: i64;
  /** Pointer, type and encoding of the value's entry. */
  ptr: usize;
  type: u32;
  encoding: u32;
  /** The next step; 0: nothing is saved yet. */
  step: u32;
  /** Place in a tree or a list: a node, and an index in it. */
  node: usize;
  index: u32;
  /** Consumer group of a stream, and consumer in this group. */
  group: u32;
  consumer: u32;

  static at(ptr: usize): SaveCursor {
    return changetype<SaveCursor>(ptr);
  }

  begin(type: u32, encoding: u32, ptr: usize): void {
    memory.fill(changetype<usize>(this), 0, offsetof<SaveCursor>());
    this.type = type;
    this.encoding = encoding;
    this.ptr = ptr;
  }

  /** Returns the next record of a dict; 0 at its end. */
  @inline next(dict: usize): usize {
    const record = dictNext(dict, this.at);
    if (record != 0) this.at = Dict.at;
    return record;
  }

  /** Continues writing the bytes of a long string, in pieces. Returns whether all are written. */
  writeStringPieces(): bool {
    const length = load<u32>(this.ptr);
    while (this.index < length) {
      const piece = min(length - this.index, PIECE_BYTES);
      RdbWriter.bytes(this.ptr + RAW_HEADER + this.index, piece);
      this.index += piece;
      if (StepLimits.countElement()) return false;
    }
    return true;
  }
}
export const SAVE_CURSOR_BYTES: usize = 56;
if (offsetof<SaveCursor>() > SAVE_CURSOR_BYTES) ERROR("a SaveCursor must fit in its place");

/** The limits of one step. */
export class StepLimits {
  /** The number of elements that may still be written. */
  static elementsLeft: u32 = 0;
  /** The step ends when the output stream has this length. */
  static until: usize = 0;

  static set(fuel: u32, until: usize): void {
    StepLimits.elementsLeft = fuel;
    StepLimits.until = until;
  }

  /** Sets no limits. */
  static clear(): void {
    StepLimits.set(u32.MAX_VALUE, usize.MAX_VALUE);
  }

  /** Counts one more element. Returns true when the step must end. */
  static countElement(): bool {
    if (StepLimits.elementsLeft <= 1) return true;
    StepLimits.elementsLeft--;
    if (RdbWriter.failed) return true;
    return changetype<ByteStream>(RdbWriter.stream).length >= StepLimits.until;
  }
}
