/** Writes RDB files byte by byte, with the formats of all versions of Redis and Valkey. */

type Part = Uint8Array | string | number;

/** Joins bytes, single bytes and texts. A text has one character per byte. */
export function bytes(...parts: readonly Part[]): Buffer {
  return Buffer.concat(
    parts.map((part) => {
      if (typeof part === "number") return Buffer.of(part);
      return typeof part === "string" ? Buffer.from(part, "latin1") : Buffer.from(part);
    }),
  );
}

/** Encodes a length. */
export function length(value: number | bigint): Buffer {
  if (value < 64) return Buffer.of(Number(value));
  if (value < 16384) return Buffer.of(0x40 | (Number(value) >> 8), Number(value) & 255);
  const wide = Buffer.alloc(9);
  wide[0] = value > 0xffffffff ? 0x81 : 0x80;
  if (value > 0xffffffff) {
    wide.writeBigUInt64BE(BigInt(value), 1);
    return wide;
  }
  wide.writeUInt32BE(Number(value), 1);
  return wide.subarray(0, 5);
}

/** Encodes a string: its length, then its bytes. */
export function text(value: string | Uint8Array): Buffer {
  const content = bytes(value);
  return bytes(length(content.length), content);
}

/** Encodes a signed integer of 64 bits, as times are stored. */
export function int64(value: number | bigint): Buffer {
  const encoded = Buffer.alloc(8);
  encoded.writeBigInt64LE(BigInt(value));
  return encoded;
}

/** Encodes a listpack. Integers must fit into 7 bits or need 64, texts must be shorter than 64 bytes. */
export function listpack(...elements: readonly (string | number)[]): Buffer {
  const entries = elements.map((element) => {
    if (typeof element === "string") {
      return bytes(0x80 | element.length, element, element.length + 1);
    }
    return element < 128 ? bytes(element, 1) : bytes(0xf4, int64(element), 9);
  });
  const body = bytes(...entries);
  const head = Buffer.alloc(6);
  head.writeUInt32LE(body.length + 7);
  head.writeUInt16LE(elements.length, 4);
  return bytes(head, body, 255);
}

/** Encodes a ziplist of texts shorter than 64 bytes. */
export function ziplist(...elements: readonly string[]): Buffer {
  let previous = 0;
  let last = 10;
  let size = 10;
  const entries = elements.map((element) => {
    const entry = bytes(previous, element.length, element);
    last = size;
    size += entry.length;
    previous = entry.length;
    return entry;
  });
  const head = Buffer.alloc(10);
  head.writeUInt32LE(size + 1);
  head.writeUInt32LE(last, 4);
  head.writeUInt16LE(elements.length, 8);
  return bytes(head, ...entries, 255);
}

/** Encodes a zipmap of texts shorter than 254 bytes, with one unused byte after each value. */
export function zipmap(...pairs: readonly (readonly [string, string])[]): Buffer {
  const entries = pairs.map(([field, value]) =>
    bytes(field.length, field, value.length, 1, value, 0),
  );
  return bytes(pairs.length, ...entries, 255);
}

/** Encodes a score as versions before 4.0 did. */
export function textScore(score: number): Buffer {
  if (score === Number.POSITIVE_INFINITY) return Buffer.of(254);
  if (score === Number.NEGATIVE_INFINITY) return Buffer.of(255);
  return text(String(score));
}

export function float64(value: number): Buffer {
  const encoded = Buffer.alloc(8);
  encoded.writeDoubleLE(value);
  return encoded;
}

/** Encodes an intset of 16-bit integers in ascending order. */
export function intset(...members: readonly number[]): Buffer {
  const encoded = Buffer.alloc(8 + 2 * members.length);
  encoded.writeUInt32LE(2);
  encoded.writeUInt32LE(members.length, 4);
  for (const [index, member] of members.entries()) encoded.writeInt16LE(member, 8 + 2 * index);
  return encoded;
}

/** Encodes an identifier in a stream as 16 bytes. */
export function streamId(ms: number, seq: number): Buffer {
  const encoded = Buffer.alloc(16);
  encoded.writeBigUInt64BE(BigInt(ms));
  encoded.writeBigUInt64BE(BigInt(seq), 8);
  return encoded;
}

/** Returns a key with its value: the type, the key, and the value in parts. */
export function key(type: number, name: string, ...value: readonly Part[]): Buffer {
  return bytes(type, text(name), ...value);
}

/**
 * Returns a file with this signature (`REDIS0010`, `VALKEY080`) and these records. Versions from 5 on end with a
 * checksum; 0 means that there is none.
 */
export function rdbFile(signature: string, ...records: readonly Part[]): Buffer {
  const hasChecksum = signature.startsWith("VALKEY") || Number(signature.slice(5)) >= 5;
  return bytes(signature, ...records, 255, hasChecksum ? Buffer.alloc(8) : "");
}
