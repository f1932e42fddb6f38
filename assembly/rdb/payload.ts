/**
 * DUMP payloads: the value's RDB type, the value as in an RDB file, the RDB version (u16, little-endian) and the CRC64
 * of all that. They are written to the output region.
 */
import { Family } from "../abi";
import { Streams } from "../base/frame";
import { crc64 } from "./crc64";
import { RDB_VERSION, VALKEY_TYPES, VALKEY_VERSION } from "./format";
import { rdbType, writeType, writeValue } from "./write-entry";
import { RdbWriter } from "./writer";

/** Version and checksum, in bytes. */
export const FOOTER_BYTES: u32 = 10;

/** Writes the payload of an entry. `RdbWriter.failed` is true when memory is short. */
export function writePayload(e: usize, family: Family): void {
  beginPayloadPart(family);
  writeType(e);
  writeValue(e);
  endPayload(e, 0);
}

/** Empties the output region for a payload, or for the next part of one. */
export function beginPayloadPart(family: Family): void {
  const output = Streams.output;
  output.length = 0;
  RdbWriter.begin(output);
  RdbWriter.family = family;
}

/** Adds the end of a payload. `checksum` is that of its parts before the one in the output region. */
export function endPayload(e: usize, checksum: u64): void {
  const output = Streams.output;
  RdbWriter.u16(rdbType(e) >= VALKEY_TYPES ? VALKEY_VERSION : RDB_VERSION);
  if (!RdbWriter.failed) RdbWriter.u64(crc64(checksum, output.base, <i32>output.length));
}
