/**
 * Collects what the host needs from an RDB file besides its keys: the auxiliary fields, the function libraries (which
 * the host writes back into the next file), and the reason if loading failed.
 */
import { LoadStatus } from "../abi";
import { copyBytes } from "../base/bytes";
import { ByteStream, publishFrame, Streams } from "../base/frame";
import { free } from "../base/memory";
import { RdbReader, RdbString } from "./reader";
import { canSkip } from "./skip";

/** Must be called before a load. */
export function forgetReport(): void {
  changetype<ByteStream>(auxPointer).clear();
  changetype<ByteStream>(functionsPointer).clear();
  LoadFault.forget();
}

// Auxiliary fields.

/** The most bytes of fields that are kept. Further fields are dropped. */
const AUX_BYTES_MAX: u64 = 65536;
const auxPointer: usize = memory.data(16, 16);

export function keepAux(name: usize, nameLength: u32, value: usize, valueLength: u32): void {
  const aux = changetype<ByteStream>(auxPointer);
  const size = <u64>nameLength + <u64>valueLength + 8;
  if (<u64>aux.length + size > AUX_BYTES_MAX || !aux.canHold(<usize>size)) return;
  const at = aux.spaceFor(<usize>size);
  store<u32>(at, nameLength);
  copyBytes(at + 4, name, nameLength);
  store<u32>(at + 4 + nameLength, valueLength);
  copyBytes(at + 8 + nameLength, value, valueLength);
  aux.length += <usize>size;
}

/** Copies the auxiliary fields read so far to the output region. Returns their size in bytes. */
export function loadAux(): u32 {
  const aux = changetype<ByteStream>(auxPointer);
  const output = Streams.output;
  output.length = 0;
  copyBytes(output.spaceFor(aux.length), aux.base, <u32>aux.length);
  output.length = aux.length;
  publishFrame();
  return <u32>output.length;
}

// Function libraries.

const FUNCTION_BYTES_MAX: u64 = 64 << 20;
const functionsPointer: usize = memory.data(16, 16);

/** Reads the code of a library and keeps it. */
export function keepFunction(): bool {
  if (!RdbReader.string(0)) return false;
  const functions = changetype<ByteStream>(functionsPointer);
  const size = <usize>RdbString.length + 4;
  const fits = <u64>functions.length + <u64>size <= FUNCTION_BYTES_MAX && functions.canHold(size);
  if (fits) {
    const at = functions.spaceFor(size);
    store<u32>(at, RdbString.length);
    copyBytes(at + 4, RdbString.ptr, RdbString.length);
    functions.length += size;
  } else RdbReader.status = LoadStatus.OutOfMemory;
  free(RdbString.owned);
  return fits;
}

/**
 * Copies the code of all function libraries read so far to the output region, in the format of `loadAux`. Returns its
 * size in bytes, or -1 when memory is short.
 */
export function loadFunctions(): i32 {
  const functions = changetype<ByteStream>(functionsPointer);
  const output = Streams.output;
  output.length = 0;
  if (!output.canHold(functions.length)) return -1;
  copyBytes(output.spaceFor(functions.length), functions.base, <u32>functions.length);
  output.length = functions.length;
  publishFrame();
  return <i32>output.length;
}

// The reason of a failure.

/** A longer key is cut to this many bytes in the report. */
const KEY_BYTES_MAX: u32 = 128;
const faultKey: usize = memory.data(128, 16);

export class LoadFault {
  /** The RDB type of the value; -1: there is no value, or the type is not known. */
  static type: i32 = -1;
  /** The identifier of a module, or the number of a database that does not exist. */
  static detail: u64 = 0;
  static keyLength: u32 = 0;

  static forget(): void {
    LoadFault.type = -1;
    LoadFault.detail = 0;
    LoadFault.keyLength = 0;
  }

  static note(type: u32, key: usize, length: u32): void {
    LoadFault.type = <i32>(type & 0xff);
    LoadFault.keyLength = min(length, KEY_BYTES_MAX);
    copyBytes(faultKey, key, LoadFault.keyLength);
  }
}

/**
 * Refuses a value of a type that Atoll does not support. The log names its key, so this function waits for that,
 * unless it is long.
 */
export function refuseType(type: u32): bool {
  RdbReader.value = 0;
  if (RdbReader.string(0)) {
    LoadFault.note(type, RdbString.ptr, RdbString.length);
    free(RdbString.owned);
  } else if (RdbReader.status == LoadStatus.More && RdbReader.value <= <u64>KEY_BYTES_MAX) {
    return false;
  } else LoadFault.note(type, 0, 0);
  RdbReader.status = canSkip(type) ? LoadStatus.Unsupported : LoadStatus.UnknownType;
  return false;
}

/**
 * Returns `LoadFault.type`. Writes two strings to the output region, in the format of `loadAux`: the key, and
 * `LoadFault.detail`.
 */
export function loadFault(): i32 {
  const output = Streams.output;
  output.length = 0;
  const length = LoadFault.keyLength;
  const at = output.spaceFor(<usize>length + 16);
  store<u32>(at, length);
  copyBytes(at + 4, faultKey, length);
  store<u32>(at + 4 + length, 8);
  store<u64>(at + 8 + length, LoadFault.detail);
  output.length = <usize>length + 16;
  publishFrame();
  return LoadFault.type;
}
