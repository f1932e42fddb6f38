/**
 * Merges neighbouring data segments of a WebAssembly module to save memory. The compiler ends a segment at every short
 * run of zeros, which leaves the engine with thousands of them, and the runtime keeps a record of each for as long as
 * the server runs.
 */
import { headerBytes, signed, sizedAt, unsigned, unsignedAt, withSize } from "./wasm-bytes.ts";

const dataSection = 11;
const countSection = 12;
/** A shorter gap takes less memory as zeros than as the record of another segment. */
const gapBytesMax = 48;
/** A segment begins with its kind (active, in memory 0) and `i32.const`. Its address, `end` and its bytes follow. */
const segmentStart = Buffer.from([0, 0x41]);
const end = 0x0b;

interface Segment {
  readonly address: number;
  bytes: Buffer;
}

export function withJoinedSegments(module: Buffer): Buffer {
  const sections: { id: number; bytes: Buffer }[] = [];
  for (let at = headerBytes; at < module.length;) {
    const section = sizedAt(module, at + 1);
    sections.push({ id: module.readUInt8(at), bytes: section.bytes });
    at = section.end;
  }
  const data = sections.find(({ id }) => id === dataSection);
  if (data === undefined) return module;
  const segments = joined(segmentsIn(data.bytes));
  const count = Buffer.from(unsigned(segments.length));
  data.bytes = Buffer.concat([count, ...segments.map(encoded)]);
  const parts = sections.flatMap(({ id, bytes }) => [
    Buffer.from([id]),
    withSize(id === countSection ? count : bytes),
  ]);
  return Buffer.concat([module.subarray(0, headerBytes), ...parts]);
}

function segmentsIn(section: Buffer): Segment[] {
  const segments: Segment[] = [];
  for (let at = unsignedAt(section, 0).end; at < section.length;) {
    const addressAt = at + segmentStart.length;
    if (!section.subarray(at, addressAt).equals(segmentStart))
      throw new Error("a data segment has no fixed address");
    const address = unsignedAt(section, addressAt);
    const content = sizedAt(section, address.end + 1);
    segments.push({ address: address.value, bytes: content.bytes });
    at = content.end;
  }
  return segments;
}

function joined(segments: readonly Segment[]): Segment[] {
  const result: Segment[] = [];
  for (const segment of segments) {
    const last = result.at(-1);
    const gap = last === undefined ? -1 : segment.address - last.address - last.bytes.length;
    if (last === undefined || gap < 0 || gap > gapBytesMax) result.push(segment);
    else last.bytes = Buffer.concat([last.bytes, Buffer.alloc(gap), segment.bytes]);
  }
  return result;
}

function encoded({ address, bytes }: Segment): Buffer {
  const place = Buffer.from([...signed(BigInt(address)), end]);
  return Buffer.concat([segmentStart, place, withSize(bytes)]);
}
