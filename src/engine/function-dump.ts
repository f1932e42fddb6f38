/** Serializes function libraries in the format of RDB files and FUNCTION DUMP. */
import { concat } from "../base/bytes/bytes.ts";
import type { Engine } from "./engine.ts";

const functionOpcode = 0xf5;
const rdbVersion = 10;
/** The version of the format, and a checksum. */
export const trailerBytes = 10;

export function functionRecords(codes: readonly Uint8Array[]): Uint8Array {
  return concat(codes.flatMap(recordOf));
}

export function functionDump(engine: Engine, codes: readonly Uint8Array[]): Uint8Array {
  const payload = concat([...codes.flatMap(recordOf), new Uint8Array(trailerBytes)]);
  const end = payload.length - trailerBytes;
  const view = new DataView(payload.buffer, payload.byteOffset);
  view.setUint16(end, rdbVersion, true);
  view.setBigUint64(end + 2, engine.checksum(payload.subarray(0, end + 2)), true);
  return payload;
}

/** Returns the record of an RDB file: opcode, length, code. */
function recordOf(code: Uint8Array): Uint8Array[] {
  const length = new Uint8Array(5);
  length[0] = 0x80;
  new DataView(length.buffer).setUint32(1, code.length);
  if (code.length < 64) return [Uint8Array.of(functionOpcode, code.length), code];
  if (code.length < 16384) {
    return [Uint8Array.of(functionOpcode, 0x40 | (code.length >> 8), code.length & 0xff), code];
  }
  return [Uint8Array.of(functionOpcode), length, code];
}
