/**
 * The numbers of the RDB format that the tools need to find and divide values. `assembly/rdb/format.ts` describes the
 * format.
 */

export enum Opcode {
  HashTemplate = 242,
  /** In the files of Valkey, this record lists the slots that the node was importing. */
  KeyMeta = 243,
  SlotInfo = 244,
  Function = 245,
  ModuleAux = 247,
  Idle = 248,
  Frequency = 249,
  Aux = 250,
  ResizeDatabase = 251,
  ExpiryMs = 252,
  ExpirySeconds = 253,
  SelectDatabase = 254,
  End = 255,
}

/** The types of values that consist of more than one string, and the string itself. */
export enum RdbType {
  String = 0,
  List = 1,
  Set = 2,
  SortedSetOfTexts = 3,
  Hash = 4,
  SortedSet = 5,
  Module = 7,
  ListOfZiplists = 14,
  Stream1 = 15,
  ListOfListpacks = 18,
  Stream2 = 19,
  Stream3 = 21,
  EarlyExpiringHash = 22,
  ExpiringHash = 24,
  ExpiringListpack = 25,
  Stream4 = 26,
  Stream5 = 27,
  Array = 28,
  TemplateHash = 32,
  ValkeyHash = 278,
  ValkeyPathHash = 279,
}

/** The types that are stored as one string, such as a listpack. */
export const singleStringTypes: ReadonlySet<number> = new Set([
  0, 9, 10, 11, 12, 13, 16, 17, 20, 23, 30,
]);

/** From this byte on, Valkey has types of its own. `RdbType` adds `VALKEY_TYPES` to them. */
export const VALKEY_TYPES_FIRST = 22;
export const VALKEY_TYPES = 256;

/** The kinds of items in the value of a module. */
export enum ModuleItem {
  End = 0,
  Signed = 1,
  Unsigned = 2,
  Float = 3,
  Double = 4,
  String = 5,
}

export const SIGNATURE_BYTES = 9;
export const STREAM_ID_BYTES = 16;

/** Encodes a length below 2^32. */
export function lengthBytes(length: number): Uint8Array {
  return Uint8Array.of(0x80, length >>> 24, length >>> 16, length >>> 8, length);
}

/** The data ends too early, or does not follow the format. */
export class RdbDamage extends Error {
  constructor(readonly isShort = false) {
    super("The RDB data is damaged");
  }
}
