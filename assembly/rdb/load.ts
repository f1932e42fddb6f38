/**
 * Loads an RDB file that arrives in chunks of any size. Only complete records are decoded (an opcode with its
 * operands, or a type with key and value); the remaining bytes wait for the next chunk. `load-keys.ts` reads and stores
 * the keys. Invalid input never traps: it ends in a `LoadStatus`.
 */
import { LoadStatus } from "../abi";
import { publishFrame, Settings, setNow } from "../base/frame";
import { alloc, canAllocate, free, resize } from "../base/memory";
import { Setting } from "../settings";
import {
  Opcode,
  RDB_VERSION_CHECKSUM,
  RdbType,
  VALKEY_SLOT_IMPORT,
  VALKEY_TYPES,
  VALKEY_TYPES_FIRST,
} from "./format";
import { HashTemplates } from "./hash-template";
import { ImportingSlots } from "./importing-slots";
import { LeftOut } from "./left-out";
import { LoadChecksum } from "./load-checksum";
import {
  beginKeys,
  dropKey,
  endKeys,
  endValue,
  loadNow,
  makeRoomToLoad,
  NextKey,
  noteExpiry,
  readElement,
  readKey,
  selectDatabase,
} from "./load-keys";
import { forgetReport, keepAux, keepFunction, LoadFault } from "./load-report";
import { ModuleData } from "./module-data";
import { dropLoading } from "./read-value";
import { Loading } from "./read-value-state";
import { RdbReader, RdbString } from "./reader";
import { Restoring } from "./restoring";

/** The next part of the file. */
enum Part {
  Signature = 0,
  Records = 1,
  Checksum = 2,
  /** Elements of a value. */
  Value = 3,
  /** Names of a hash template. */
  Template = 4,
  ModuleData = 5,
}

const SIGNATURE_BYTES: usize = 9;
const BUFFER_START: usize = 65536;
/** After a long record, the buffer shrinks to this size. */
const BUFFER_KEPT: usize = 4 << 20;
const BUFFER_MAX: u64 = 3 << 30;
/** "REDI" and "S"; "VALK" and "EY". */
const REDIS_HEAD: u32 = 0x49444552;
const REDIS_TAIL: u32 = 0x53;
const VALKEY_HEAD: u32 = 0x4b4c4156;
const VALKEY_TAIL: u32 = 0x5945;

let buffer: usize = 0;
let capacity: usize = 0;
/** The bytes that are not decoded yet are from `start` to `filled`. */
let start: usize = 0;
let filled: usize = 0;
/** How many bytes must have arrived before decoding can continue. */
let wanted: u64 = 0;
let status: LoadStatus = LoadStatus.Done;
let part: Part = Part.Signature;
let version: u32 = 0;
/** Whether the file has the signature of Valkey. */
let isValkey: bool = false;
let consumed: f64 = 0;

/**
 * Begins a load. Keys that expired before `nowMs` are skipped, unless this node is a replica or `loadMode` (bits of
 * `LoadMode`) keeps them.
 */
export function loadBegin(nowMs: f64, loadMode: u32): void {
  Restoring.drop();
  loadEnd();
  status = LoadStatus.More;
  part = Part.Signature;
  LoadChecksum.value = 0;
  consumed = 0;
  beginKeys(<i64>nowMs, loadMode);
  forgetReport();
  LeftOut.forget();
  ImportingSlots.forget();
}

/** Returns whether a file is being loaded. No other value can be read until then (`Loading`). */
export function loadsFile(): bool {
  return buffer != 0;
}

/** Returns the address where the host writes the next `length` bytes, or 0 when memory cannot grow. */
export function loadReserve(length: u32): usize {
  if (!makeRoomToLoad()) return 0;
  if (start > 0) {
    memory.copy(buffer, buffer + start, filled - start);
    filled -= start;
    start = 0;
  }
  const size = <u64>filled + <u64>length;
  if (capacity > BUFFER_KEPT && max(size, wanted) <= <u64>BUFFER_KEPT) {
    buffer = resize(buffer, filled, BUFFER_KEPT);
    capacity = BUFFER_KEPT;
  }
  if (size > <u64>capacity && !growBuffer(size)) return 0;
  return buffer + filled;
}

function growBuffer(least: u64): bool {
  let size = <u64>max<usize>(BUFFER_START, capacity);
  // Doubles for small records, and adds an eighth for large ones, so that they do not need twice their size.
  while (size < least) size += size < 32 << 20 ? size : size >> 3;
  if (size > BUFFER_MAX || !canAllocate(<usize>size)) return false;
  buffer = buffer == 0 ? alloc(<usize>size) : resize(buffer, filled, <usize>size);
  capacity = <usize>size;
  return true;
}

/** Decodes the complete records, after `length` more bytes have arrived. */
export function loadChunk(length: u32): LoadStatus {
  if (status != LoadStatus.More) return status;
  filled += length;
  if (<u64>(filled - start) < wanted) return status;
  wanted = 0;
  setNow(loadNow);
  LoadFault.forget();
  RdbReader.begin(buffer + start, filled - start);
  const from = RdbReader.at;
  let recordStart = from;
  LoadChecksum.at = from;
  while (part != Part.Checksum) {
    if (!readNext()) {
      RdbReader.at = recordStart;
      status = RdbReader.status;
      if (status == LoadStatus.More) wanted = RdbReader.wantedEnd - <u64>recordStart;
      break;
    }
    recordStart = RdbReader.at;
  }
  LoadChecksum.update();
  if (part == Part.Checksum) readChecksum();
  consumed += <f64>(RdbReader.at - from);
  start = RdbReader.at - buffer;
  publishFrame();
  return status;
}

function readNext(): bool {
  switch (part) {
    case Part.Records:
      return readRecord();
    case Part.Value:
      if (Loading.left > 0) return readElement();
      part = Part.Records;
      return endValue();
    case Part.Template:
      if (!HashTemplates.readName()) return false;
      if (!HashTemplates.reading) part = Part.Records;
      return true;
    case Part.ModuleData:
      if (!ModuleData.readSome()) return false;
      if (!ModuleData.reading) part = Part.Records;
      return true;
    default:
      return readSignature();
  }
}

function readSignature(): bool {
  if (!RdbReader.hasBytes(SIGNATURE_BYTES)) return false;
  const at = RdbReader.at;
  isValkey = load<u32>(at) == VALKEY_HEAD && <u32>load<u16>(at, 4) == VALKEY_TAIL;
  const isRedis = load<u32>(at) == REDIS_HEAD && <u32>load<u8>(at, 4) == REDIS_TAIL;
  if (!isValkey && !isRedis) return RdbReader.refuse(LoadStatus.BadSignature);
  version = 0;
  for (let i: usize = isValkey ? 6 : 5; i < SIGNATURE_BYTES; i++) {
    const digit = <u32>load<u8>(at + i) - 48;
    if (digit > 9) return RdbReader.refuse(LoadStatus.BadVersion);
    version = version * 10 + digit;
  }
  // Whether a newer file can be read depends on what it contains.
  if (version < 1) return RdbReader.refuse(LoadStatus.BadVersion);
  part = Part.Records;
  return RdbReader.skip(SIGNATURE_BYTES);
}

/** Reads one record. Stores nothing before all bytes of the record have arrived. */
function readRecord(): bool {
  if (!RdbReader.hasBytes(1)) return false;
  const code = <u32>load<u8>(RdbReader.at);
  RdbReader.at += 1;
  const operand = RdbReader.at;
  switch (code) {
    case Opcode.ExpireTime:
      if (!RdbReader.skip(4)) return false;
      return noteExpiry(<i64>load<i32>(operand) * 1000);
    case Opcode.ExpireTimeMs:
      if (!RdbReader.skip(8)) return false;
      return noteExpiry(load<i64>(operand));
    case Opcode.Freq:
      if (!RdbReader.skip(1)) return false;
      NextKey.frequency = load<u8>(operand);
      return true;
    case Opcode.Idle:
      if (!RdbReader.length()) return false;
      NextKey.idle = <i64>(RdbReader.value & <u64>i64.MAX_VALUE);
      return true;
    case Opcode.Eof:
      return endKeys() && enter(Part.Checksum);
    case Opcode.SelectDb:
      return RdbReader.length() && selectDatabase(RdbReader.value);
    case Opcode.ResizeDb:
      return RdbReader.length() && RdbReader.length();
    case Opcode.SlotInfo:
      return RdbReader.length() && RdbReader.length() && RdbReader.length();
    case Opcode.Aux:
      return readAux();
    case Opcode.ModuleAux:
      return ModuleData.beginAux() && enter(Part.ModuleData);
    case Opcode.Function2:
      return keepFunction();
    default:
      return isValkey ? readOfValkey(code) : readOfRedis(code);
  }
}

/** Selects the part that follows. */
function enter(next: Part): bool {
  part = next;
  return true;
}

/** The elements of a value follow its key, unless it is a string. */
function enterKey(type: u32): bool {
  return readKey(type) && (type == RdbType.String || enter(Part.Value));
}

// Records and types whose codes differ between the two families.

function readOfRedis(code: u32): bool {
  if (code == Opcode.HashTemplate) return HashTemplates.begin() && enter(Part.Template);
  if (code == Opcode.KeyMeta) return ModuleData.beginKeyMeta() && enter(Part.ModuleData);
  return enterKey(code);
}

function readOfValkey(code: u32): bool {
  if (code == VALKEY_SLOT_IMPORT) return ImportingSlots.read();
  return enterKey(code >= VALKEY_TYPES_FIRST ? code + VALKEY_TYPES : code);
}

function readAux(): bool {
  if (!RdbReader.string(0)) return false;
  const name = RdbString.ptr;
  const nameLength = RdbString.length;
  const nameOwned = RdbString.owned;
  if (!RdbReader.string(1)) {
    free(nameOwned);
    return false;
  }
  keepAux(name, nameLength, RdbString.ptr, RdbString.length);
  free(nameOwned);
  free(RdbString.owned);
  return true;
}

/** Reads the end of the file: eight bytes, which are zero when the file has no checksum. */
function readChecksum(): void {
  if (version >= RDB_VERSION_CHECKSUM) {
    const at = RdbReader.at;
    if (!RdbReader.skip(8)) return;
    const wanted = load<u64>(at);
    const compares = Settings.isOn(Setting.RdbChecksum) && !Settings.isOn(Setting.SkipChecksums);
    if (wanted != 0 && wanted != LoadChecksum.value && compares) {
      status = LoadStatus.BadChecksum;
      return;
    }
  }
  status = LoadStatus.Done;
}

/** Frees the buffer. The counts and the auxiliary fields remain until the next load. */
export function loadEnd(): void {
  dropLoading();
  dropKey();
  HashTemplates.drop();
  ModuleData.forget();
  free(buffer);
  buffer = 0;
  capacity = 0;
  start = 0;
  filled = 0;
  wanted = 0;
  status = LoadStatus.Done;
}

/**
 * Returns how many bytes were decoded. After `Done` this is the length of the file; further bytes that have arrived
 * do not belong to it.
 */
export function loadedBytes(): f64 {
  return consumed;
}
