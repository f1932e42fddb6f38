/** Reads the elements of a listpack, such as a node of a list or a stream, however long they are. */
import { RdbDamage } from "./format.ts";
import type { Pieces, RdbInput } from "./input.ts";

const END = 0xff;
const LONG_STRING = 0xf0;
/** The widths of the integers whose codes follow `LONG_STRING`. */
const integerWidths = [2, 3, 4, 8];
const UNKNOWN_COUNT = 65_535;
/** Each element is followed by its length, which takes one more byte from each of these lengths on. */
const backLengthSteps = [128, 16_383, 2_097_151, 268_435_455];

export class ListpackReader {
  /** Undefined if the listpack has too many elements to say. */
  readonly count: number | undefined;
  private readonly input: RdbInput;
  private readonly totalBytes: number;
  private elements = 0;
  private elementStart: number | undefined;

  /** Reads the next string of `outer`. */
  constructor(outer: RdbInput) {
    this.input = outer.enterString();
    const header = this.input.bytes(6);
    const count = header.readUInt16LE(4);
    this.totalBytes = header.readUInt32LE();
    this.count = count === UNKNOWN_COUNT ? undefined : count;
  }

  hasNext(): boolean {
    const { input, elementStart } = this;
    if (elementStart !== undefined) {
      const length = input.position - elementStart;
      let stated = input.byte();
      for (let step = 0; length >= (backLengthSteps[step] ?? Infinity); step++)
        stated = stated * 128 + (input.byte() ^ 128);
      if (stated !== length) throw new RdbDamage();
      this.elements++;
      this.elementStart = undefined;
    }
    if (input.nextByte() !== END) return true;
    if (input.peek(2).length > 1 || input.position + 1 !== this.totalBytes) throw new RdbDamage();
    if (this.elements !== (this.count ?? this.elements)) throw new RdbDamage();
    return false;
  }

  next(): Pieces | number | bigint {
    const { input } = this;
    if (!this.hasNext()) throw new RdbDamage();
    this.elementStart = input.position;
    const code = input.byte();
    if (code < 0x80) return code;
    if (code < 0xc0) return input.take(code & 63);
    // The shifts extend the sign of 13 bits.
    if (code < 0xe0) return (((code << 8) | input.byte()) << 19) >> 19;
    if (code < LONG_STRING) return input.take(((code & 15) << 8) | input.byte());
    if (code === LONG_STRING) return input.take(input.bytes(4).readUInt32LE());
    const width = integerWidths[code - LONG_STRING - 1];
    if (width === undefined) throw new RdbDamage();
    return width === 8 ? input.bytes(8).readBigInt64LE() : input.integer(width);
  }

  integer(): number | bigint {
    const element = this.next();
    if (typeof element === "object") throw new RdbDamage();
    return element;
  }

  skip(): void {
    const element = this.next();
    if (typeof element === "object") for (const _piece of element.pieces);
  }
}
