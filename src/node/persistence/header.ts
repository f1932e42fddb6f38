/** Encodes the header of an RDB file, for saves, rewrites and snapshots that are sent to replicas. */
import { concat, latin1 } from "../../base/bytes/bytes.ts";
import { redisVersion } from "../../base/version.ts";

/** The position of a data set in a replication stream. */
export interface SavedHistory {
  /** `repl-id`: 40 hexadecimal digits. */
  readonly replid: string;
  /** `repl-offset`, in bytes. */
  readonly offset: number;
  /** `repl-stream-db`: the database that the stream has selected. */
  readonly database: number;
}

/**
 * The file signatures, with the RDB_VERSION of Redis 7.0 and Valkey 9.0 respectively. Newer Redis versions also accept
 * their newer value types in a file with the 7.0 signature.
 */
const redisSignature = "REDIS0010";
const valkeySignature = "VALKEY080";
const auxOpcode = 0xfa;
const endOpcode = 0xff;

/**
 * Returns the start of an RDB file up to the first database: signature, auxiliary fields and functions, in the order
 * and encoding of rdbSaveInfoAuxFields in Redis 7.0's rdb.c.
 */
export function snapshotHeader(facts: {
  readonly nowMs: number;
  readonly usedMemory: number;
  readonly history: SavedHistory | null;
  /** RDB records of function libraries. */
  readonly functions: Uint8Array;
  /** True for the base file of an append-only file. */
  readonly isAppendOnlyBase?: boolean;
  /** True if the file has types that only Valkey knows. */
  readonly isValkey?: boolean;
}): Uint8Array {
  const { history } = facts;
  const parts: Uint8Array[] = [latin1(facts.isValkey === true ? valkeySignature : redisSignature)];
  const add = (name: string, value: string | number): void => {
    const text = String(value);
    parts.push(
      Uint8Array.of(auxOpcode),
      stringBytes(name),
      integerBytes(text) ?? stringBytes(text),
    );
  };
  add("redis-ver", redisVersion);
  add("redis-bits", 64);
  add("ctime", Math.floor(facts.nowMs / 1000));
  add("used-mem", facts.usedMemory);
  if (history !== null) {
    add("repl-stream-db", history.database);
    add("repl-id", history.replid);
    add("repl-offset", history.offset);
  }
  add("aof-base", facts.isAppendOnlyBase === true ? 1 : 0);
  parts.push(facts.functions);
  return concat(parts);
}

/**
 * Returns an RDB file without data, for a replica that asked for that (`REPLCONF rdb-filter-only`): header, end, and no
 * checksum.
 */
export function rdbWithoutData(header: Uint8Array): Uint8Array {
  return concat([header, Uint8Array.of(endOpcode), new Uint8Array(8)]);
}

/** Encodes a string shorter than 64 bytes as a length byte followed by its contents. */
function stringBytes(text: string): Uint8Array {
  return concat([Uint8Array.of(text.length), latin1(text)]);
}

/**
 * Encodes a decimal string as RDB_ENC_INT8, _INT16 or _INT32. Returns undefined if decoding would not give back the
 * same string.
 */
function integerBytes(text: string): Uint8Array | undefined {
  const value = Number(text);
  if (text.length > 11 || !Number.isInteger(value) || String(value) !== text) return undefined;
  if (value >= -0x80 && value < 0x80) return Uint8Array.of(0xc0, value);
  const bytes = new Uint8Array(5);
  const view = new DataView(bytes.buffer);
  if (value >= -0x8000 && value < 0x8000) {
    bytes[0] = 0xc1;
    view.setInt16(1, value, true);
    return bytes.subarray(0, 3);
  }
  if (value < -0x80000000 || value > 0x7fffffff) return undefined;
  bytes[0] = 0xc2;
  view.setInt32(1, value, true);
  return bytes;
}
