/**
 * Constants of the RDB file format (rdb.h). Atoll writes version 10, as Redis 7.0. It reads the files of Redis and of
 * Valkey, whatever their version. A file is:
 *
 *   "REDIS0010"  AUX ...  FUNCTION2 ...  { SELECTDB  RESIZEDB  { [EXPIRETIME_MS] [IDLE | FREQ] type key value } }
 *   EOF  crc64
 *
 *   length   00nnnnnn | 01nnnnnn n8 | 10000000 n32 big-endian | 10000001 n64 big-endian | 11eeeeee special string
 *   string   length, bytes; or special: 0, 1, 2: an integer of 1, 2, 4 bytes (little-endian);
 *            3: LZF: compressed length, original length, bytes
 *
 * The formats of both families are the same up to version 11. Since then they use the same numbers for other things,
 * but the signature differs: REDIS and four digits, or VALKEY and three digits.
 *
 *   Redis    7.0: 10, 7.2: 11, 7.4 and 8.0: 12, 8.6: 13, 8.8: 14, 8.10: 15      (redis/redis, src/rdb.h)
 *   Valkey   7.2 and 8: 11 with the signature of Redis, 9.0: 80, 9.2: 81        (valkey-io/valkey, src/rdb.h)
 */

/** The version that Atoll writes, in files and in DUMP payloads. */
export const RDB_VERSION: u32 = 10;
/** Files have a checksum since this version. */
export const RDB_VERSION_CHECKSUM: u32 = 5;

/** Records that are not keys: the byte is at the place of a value's type. */
export enum Opcode {
  /** Redis 8.10: the names of fields that hashes share. */
  HashTemplate = 242,
  /** Redis 8.6: data of modules that belongs to the next key. */
  KeyMeta = 243,
  /** Sizes of a slot (Redis 7.4 and later): three lengths. */
  SlotInfo = 244,
  Function2 = 245,
  ModuleAux = 247,
  Idle = 248,
  Freq = 249,
  Aux = 250,
  ResizeDb = 251,
  ExpireTimeMs = 252,
  ExpireTime = 253,
  SelectDb = 254,
  Eof = 255,
}

/** Valkey 9.0: slots that the node was importing. In files of Redis it is `Opcode.KeyMeta`. */
export const VALKEY_SLOT_IMPORT: u32 = 243;

/**
 * Types of values: the byte before a key, and the first byte of a DUMP payload. Valkey's own types have `VALKEY_TYPES`
 * added, because Redis has other types with the same bytes.
 */
export enum RdbType {
  String = 0,
  List = 1,
  Set = 2,
  /** Scores as text. */
  ZSet = 3,
  Hash = 4,
  ZSet2 = 5,
  /** Values of modules. Atoll has only JSON documents. */
  Module2 = 7,
  HashZipmap = 9,
  ListZiplist = 10,
  SetIntset = 11,
  ZSetZiplist = 12,
  HashZiplist = 13,
  ListQuicklist = 14,
  StreamListpacks = 15,
  HashListpack = 16,
  ZSetListpack = 17,
  ListQuicklist2 = 18,
  StreamListpacks2 = 19,
  SetListpack = 20,
  StreamListpacks3 = 21,
  /** Hashes with expiring fields: of release candidates of Redis 7.4, and of 7.4. */
  HashMetadataPreGa = 22,
  HashListpackExPreGa = 23,
  HashMetadata = 24,
  HashListpackEx = 25,
  /** Streams of Redis 8.6 and 8.8. */
  StreamListpacks4 = 26,
  StreamListpacks5 = 27,
  /** Sparse arrays of Redis 8.8, which Atoll does not have. */
  Array = 28,
  /** Hashes of Redis 8.10 whose field names are in a template. (29 and 31 occur only in DUMP payloads.) */
  HashTemplateListpack = 30,
  HashTemplateArray = 32,
  /** Hashes with expiring fields, of Valkey 9.0. */
  ValkeyHash = 278,
  /** Hashes of hashes, of Valkey 9.2, which Atoll does not have. */
  ValkeyPathHash = 279,
}

/** The lowest version of files that only Valkey writes. */
export const VALKEY_VERSION: u32 = 80;
/** The first byte whose meaning differs in Valkey, and what is added to it in `RdbType`. */
export const VALKEY_TYPES_FIRST: u32 = 22;
export const VALKEY_TYPES: u32 = 256;

/** Kinds of special strings: the low six bits of a length whose two high bits are set. */
export enum StringCode {
  Int8 = 0,
  Int16 = 1,
  Int32 = 2,
  Lzf = 3,
}
