/**
 * Builds JSON values by appending them to `Scratch.values`, where they are identified by their offsets. On an error,
 * the functions set `Fault` and return false.
 */
import { copyBytes } from "../../base/bytes";
import { Names } from "./names";
import { storeFloat, storeInteger } from "./number";
import { Fault, Scratch, TOO_DEEP, TOO_LARGE } from "./scratch";
import {
  DOCUMENT_BYTES_MAX,
  HEADER_BYTES_MAX,
  JSON_DEPTH_MAX,
  Json,
  Kind,
  Tag,
  writeJsonHeader,
} from "./value";

const header: usize = memory.data(16, 16);

export class Build {
  /** How deep the containers of the values that were read are nested. Readers raise it. */
  static depth: u32 = 0;

  /** Where the next value will be. */
  @inline static get offset(): u32 {
    return Scratch.values.length;
  }

  /** The address is valid until more is appended. */
  @inline static at(offset: u32): usize {
    return Scratch.values.base + offset;
  }

  static byte(byte: i32): bool {
    const at = Scratch.values.take(1);
    if (at != 0) store<u8>(at, byte);
    return at != 0;
  }

  /** If `ptr` is in the buffer itself, the space must have been reserved. */
  static bytes(ptr: usize, length: u32): bool {
    const at = Scratch.values.take(length);
    if (at != 0) copyBytes(at, ptr, length);
    return at != 0;
  }

  static copy(value: usize): bool {
    return Build.bytes(value, Json.size(value));
  }

  static integer(number: i64): bool {
    return Build.bytes(header, storeInteger(header, number));
  }

  static unsigned(number: u64): bool {
    if (<i64>number >= 0) return Build.integer(number);
    store<u64>(header, number);
    return Build.byte(Tag.Unsigned) && Build.bytes(header, 8);
  }

  static float(number: f64): bool {
    if (!F64.isFinite(number)) return Fault.set("ERR result is not a number");
    return Build.bytes(header, storeFloat(header, number));
  }

  static header(kind: Kind, length: u32, count: u32): bool {
    if (length > DOCUMENT_BYTES_MAX - HEADER_BYTES_MAX) return Fault.set(TOO_LARGE);
    return Build.bytes(header, writeJsonHeader(header, kind, length, count));
  }

  static string(ptr: usize, length: u32): bool {
    return Build.header(Kind.String, length, 0) && Build.bytes(ptr, length);
  }

  /** Notes that a reader begins a container inside of `depth` others. */
  static nest(depth: u32): bool {
    Build.depth = max(Build.depth, depth + 1);
    return depth < JSON_DEPTH_MAX || Fault.set(TOO_DEEP);
  }

  /** Begins a string or container. Its body follows, and then `close` with the result. */
  static open(kind: Kind): u32 {
    const start = Build.offset;
    Build.header(kind, 0, 0);
    return start;
  }

  static close(start: u32, count: u32): bool {
    if (Fault.any) return false;
    const had = Json.size(Build.at(start));
    const length = Build.offset - start - had;
    if (length > DOCUMENT_BYTES_MAX - HEADER_BYTES_MAX) return Fault.set(TOO_LARGE);
    const needed = writeJsonHeader(header, Json.kind(Build.at(start)), length, count);
    if (needed > had) {
      if (Scratch.values.take(needed - had) == 0) return false;
      memory.copy(Build.at(start + needed), Build.at(start + had), length);
    }
    copyBytes(Build.at(start), header, needed);
    return true;
  }

  /**
   * As `close`, for a container from outside. A name that is repeated keeps its first place, and gets its last value.
   */
  static closeRead(start: u32, count: u32): bool {
    if (!Build.close(start, count)) return false;
    if (count < 2 || !Json.isObject(Build.at(start))) return true;
    const table = Names.of(Build.at(start), count);
    if (Names.hasRepeats) dropRepeats(start, table);
    Names.drop(table);
    return !Fault.any;
  }
}

function dropRepeats(start: u32, table: u32): void {
  if (!Scratch.values.reserve(Build.offset - start)) return;
  const object = Build.at(start);
  const copy = Build.open(Kind.Object);
  let count: u32 = 0;
  for (let name = Json.body(object); name < Build.at(copy); name = Json.skip(name, 2)) {
    const value = Names.take(table, object, name);
    if (value != 0 && Build.copy(name) && Build.copy(value)) count++;
  }
  Build.close(copy, count);
  memory.copy(object, Build.at(copy), Build.offset - copy);
  Scratch.values.length -= copy - start;
}
