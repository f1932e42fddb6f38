/** Checks the nesting depth and the size of MessagePack data before it is decoded. */

export interface MessagePackLimits {
  readonly depthMax: number;
  /** Maximum total number of elements in all arrays and maps. */
  readonly elementsMax: number;
  readonly allowsMaps?: boolean;
}

type Fault = "tooDeep" | "tooMany" | "hasObject";

/**
 * The decoder reserves memory for each array that is announced, so depth and size are checked before. Throws if the
 * body ends early.
 */
export function checkMessagePack(
  body: Uint8Array,
  limits: MessagePackLimits,
  onList?: (length: number, depth: number) => void,
): Fault | undefined {
  const bytes = Buffer.from(body.buffer, body.byteOffset, body.length);
  let at = 0;
  let count = 0;
  const read = (size: number): number => {
    at += size;
    return bytes.readUIntBE(at - size, size);
  };
  const skip = (size: number): undefined => {
    at += size;
  };
  const visit = (depth: number): Fault | undefined => {
    const type = read(1);
    if (type < 0x80 || type >= 0xe0 || (type >= 0xc0 && type <= 0xc3)) return undefined;
    if (type >= 0xa0 && type <= 0xbf) return skip(type - 0xa0);
    if (type >= 0xc4 && type <= 0xc6) return skip(read(1 << (type - 0xc4)));
    if (type >= 0xd9 && type <= 0xdb) return skip(read(1 << (type - 0xd9)));
    if (type >= 0xca && type <= 0xd3) return skip(1 << (type % 4));
    const isList = type >> 4 === 9 || type === 0xdc || type === 0xdd;
    const isMap = type >> 4 === 8 || type === 0xde || type === 0xdf;
    if (!isList && !(isMap && limits.allowsMaps)) return "hasObject";
    if (depth === limits.depthMax) return "tooDeep";
    const length = (type < 0xa0 ? type % 16 : read(2 << (type % 2))) * (isMap ? 2 : 1);
    count += length;
    onList?.(length, depth);
    if (count > limits.elementsMax) return "tooMany";
    for (let index = 0; index < length; index++) {
      const fault = visit(depth + 1);
      if (fault !== undefined) return fault;
    }
    return undefined;
  };
  return visit(0);
}
