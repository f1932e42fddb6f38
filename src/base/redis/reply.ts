/**
 * The reply of a host command as plain data, and its encoding in RESP2 and RESP3. Replies of data commands are written
 * by the engine and never pass here.
 *
 * Encodings follow the RESP specification. Types that RESP2 lacks are replaced as in Redis (the addReply functions in
 * networking.c): map -> flat array; set and push -> array; double, big number and verbatim -> bulk string; boolean ->
 * integer; null -> `$-1`; null array -> `*-1`.
 */
import { assert, unreachable } from "../assert.ts";
import { ByteSink } from "../bytes/byte-sink.ts";
import { latin1 } from "../bytes/bytes.ts";

/** The RESP version of a connection: 2 until HELLO changes it to 3. */
export type Protocol = 2 | 3;

/** Bytes. A string has one character for each, like all text in the server: see `bytes.ts`. */
export type Text = string | Uint8Array;

export type ReplyValue =
  | { readonly kind: "simple"; readonly text: Text }
  /** Only the errors of scripts have `isCounted`: whether the error is in the statistics already. */
  | { readonly kind: "error"; readonly text: Text; readonly isCounted?: boolean }
  | { readonly kind: "bulk"; readonly text: Text }
  | { readonly kind: "verbatim"; readonly format: string; readonly text: Text }
  | { readonly kind: "integer"; readonly value: number | bigint }
  | { readonly kind: "bignumber"; readonly value: bigint | string }
  | { readonly kind: "double"; readonly value: number }
  | { readonly kind: "boolean"; readonly value: boolean }
  | { readonly kind: "null" }
  | { readonly kind: "nullArray" }
  | { readonly kind: "array"; readonly items: readonly ReplyValue[] }
  | { readonly kind: "set"; readonly items: readonly ReplyValue[] }
  /** Sent before `value`. RESP2 has no attributes: there only `value` is sent. */
  | {
      readonly kind: "attribute";
      readonly pairs: readonly (readonly [ReplyValue, ReplyValue])[];
      readonly value: ReplyValue;
    }
  | { readonly kind: "push"; readonly items: readonly ReplyValue[] }
  | { readonly kind: "map"; readonly pairs: readonly (readonly [ReplyValue, ReplyValue])[] }
  /** A reply that was encoded before, for the protocol of this client. */
  | { readonly kind: "encoded"; readonly bytes: Uint8Array }
  | KeptReply;

/**
 * A reply that never changes. It is created and encoded when a protocol first needs it, and only its bytes are kept.
 */
export class KeptReply {
  readonly kind = "kept";
  private resp2: Uint8Array | undefined;
  private resp3: Uint8Array | undefined;

  constructor(readonly make: () => ReplyValue) {}

  bytes(protocol: Protocol): Uint8Array {
    const known = protocol === 3 ? this.resp3 : this.resp2;
    if (known !== undefined) return known;
    const bytes = encodeReply(this.make(), protocol);
    if (protocol === 3) this.resp3 = bytes;
    else this.resp2 = bytes;
    return bytes;
  }
}

/** A status line such as `+OK`. The text must not contain CR or LF. */
export const simple = (text: Text): ReplyValue => ({ kind: "simple", text });

/** An error with its code (`ERR ...`, `MOVED ...`), without the leading `-`. */
export const error = (text: Text): ReplyValue => ({ kind: "error", text });

export const bulk = (text: Text): ReplyValue => ({ kind: "bulk", text });

/** `format` has three characters: `txt` or `mkd`. */
export const verbatim = (text: Text, format = "txt"): ReplyValue => {
  assert(format.length === 3, `verbatim format of three characters, not "${format}"`);
  return { kind: "verbatim", format, text };
};

/** An integer in the signed 64-bit range. */
export const integer = (value: number | bigint): ReplyValue => ({ kind: "integer", value });

/** An integer of any size, or its text; the RESP3 type is `(`. */
export const bigNumber = (value: bigint | string): ReplyValue => ({ kind: "bignumber", value });

export const double = (value: number): ReplyValue => ({ kind: "double", value });
export const boolean = (value: boolean): ReplyValue => ({ kind: "boolean", value });
export const array = (items: readonly ReplyValue[]): ReplyValue => ({ kind: "array", items });
export const set = (items: readonly ReplyValue[]): ReplyValue => ({ kind: "set", items });
export const push = (items: readonly ReplyValue[]): ReplyValue => ({ kind: "push", items });
export const map = (pairs: readonly (readonly [ReplyValue, ReplyValue])[]): ReplyValue => ({
  kind: "map",
  pairs,
});

export const ok: ReplyValue = simple("OK");
export const nullValue: ReplyValue = { kind: "null" };
export const nullArray: ReplyValue = { kind: "nullArray" };
export const emptyArray: ReplyValue = array([]);

/** An array of bulk strings. */
export const bulks = (texts: readonly Text[]): ReplyValue => array(texts.map(bulk));

/** A map whose keys are bulk strings, in the order of the entries. */
export const bulkMap = (entries: readonly (readonly [Text, ReplyValue])[]): ReplyValue =>
  map(entries.map((entry) => [bulk(entry[0]), entry[1]] as const));

/** Encodes one reply. The result is not shared with other replies. */
export function encodeReply(value: ReplyValue, protocol: Protocol): Uint8Array {
  if (value.kind === "encoded") return value.bytes;
  const sink = new ReplySink();
  write(sink, value, protocol);
  return sink.bytes();
}

type Encoded = Pick<ByteSink, "buffer" | "length">;

/** Encodes replies into one buffer, for a caller that copies each one before it encodes the next. */
export class ReplyEncoder {
  private sink = new ReplySink();

  encode(value: ReplyValue, protocol: Protocol): Encoded {
    if (value === ok) return encodedOk;
    if (value.kind === "encoded") return { buffer: value.bytes, length: value.bytes.length };
    if (value.kind === "kept") {
      const buffer = value.bytes(protocol);
      return { buffer, length: buffer.length };
    }
    const { sink } = this;
    sink.length = 0;
    write(sink, value, protocol);
    if (sink.buffer.length > keptBytesMax) this.sink = new ReplySink();
    return sink;
  }

  /** Does the same. Returns undefined as soon as the reply has more than `bytesMax`. */
  encodeUpTo(value: ReplyValue, protocol: Protocol, bytesMax: number): Encoded | undefined {
    const { sink } = this;
    sink.bytesMax = bytesMax;
    const encoded = this.encode(value, protocol);
    sink.bytesMax = Number.POSITIVE_INFINITY;
    return encoded.length > bytesMax ? undefined : encoded;
  }
}

/** The reply to most commands that set a connection up. */
const encodedOk: Encoded = { buffer: latin1("+OK\r\n"), length: 5 };

/** Longer texts are copied faster by the runtime. */
const shortBulkMax = 32;

/** A larger buffer is not kept for the next reply. */
const keptBytesMax = 32 * 1024;

/**
 * Returns the shortest text that parses to the same double, in the format of Redis 7.2 (fpconv): `1.5e+30` when plain
 * notation would need seven or more zeros, and `inf`, `-inf`, `nan`.
 */
export function doubleText(value: number): string {
  if (Number.isNaN(value)) return "nan";
  if (!Number.isFinite(value)) return value > 0 ? "inf" : "-inf";
  if (value === 0) return Object.is(value, -0) ? "-0" : "0";
  // In this range, both formats have plain notation.
  if (value >= 0.001 && value < 10_000) return String(value);
  const [mantissa = "", exponentText = "0"] = Math.abs(value).toExponential().split("e");
  const digits = mantissa.replace(".", "");
  const exponent = Number(exponentText);
  const sign = value < 0 ? "-" : "";
  // The value is digits * 10^scale.
  const scale = exponent - (digits.length - 1);
  if (scale >= 0 && exponent < digits.length + 7) return sign + digits + "0".repeat(scale);
  if (scale < 0 && (scale > -7 || Math.abs(exponent) < 4)) {
    const whole = digits.length + scale;
    if (whole <= 0) return `${sign}0.${"0".repeat(-whole)}${digits}`;
    return `${sign}${digits.slice(0, whole)}.${digits.slice(whole)}`;
  }
  return `${sign}${mantissa}e${exponent < 0 ? "-" : "+"}${Math.abs(exponent)}`;
}

function write(sink: ReplySink, value: ReplyValue, protocol: Protocol): void {
  if (sink.length > sink.bytesMax) return;
  const modern = protocol === 3;
  switch (value.kind) {
    case "simple":
      sink.line("+", value.text);
      break;
    case "error":
      sink.line("-", oneLine(value.text));
      break;
    case "bulk":
      if (typeof value.text === "string" && value.text.length <= shortBulkMax)
        sink.shortBulk(value.text);
      else sink.blob("$", value.text);
      break;
    case "verbatim":
      if (modern) sink.blob("=", value.text, `${value.format}:`);
      else sink.blob("$", value.text);
      break;
    case "integer":
      sink.number(":", value.value);
      break;
    case "bignumber":
      writeNumber(sink, "(", String(value.value), modern);
      break;
    case "double":
      writeNumber(sink, ",", doubleText(value.value), modern);
      break;
    case "boolean":
      if (modern) sink.line("#", value.value ? "t" : "f");
      else sink.line(":", value.value ? "1" : "0");
      break;
    case "null":
      sink.line(modern ? "_" : "$", modern ? "" : "-1");
      break;
    case "nullArray":
      sink.line(modern ? "_" : "*", modern ? "" : "-1");
      break;
    case "array":
      writeItems(sink, "*", value.items, protocol);
      break;
    case "set":
      writeItems(sink, modern ? "~" : "*", value.items, protocol);
      break;
    case "push":
      writeItems(sink, modern ? ">" : "*", value.items, protocol);
      break;
    case "map":
      sink.number(modern ? "%" : "*", modern ? value.pairs.length : 2 * value.pairs.length);
      writePairs(sink, value.pairs, protocol);
      break;
    case "attribute":
      if (modern) {
        sink.number("|", value.pairs.length);
        writePairs(sink, value.pairs, protocol);
      }
      write(sink, value.value, protocol);
      break;
    case "encoded":
      sink.append(value.bytes);
      break;
    case "kept":
      sink.append(value.bytes(protocol));
      break;
    default:
      unreachable(value);
  }
}

/** Writes a number. RESP2 has no type for it and gets a bulk string. */
function writeNumber(sink: ReplySink, mark: string, text: string, modern: boolean): void {
  if (modern) sink.line(mark, text);
  else sink.blob("$", text);
}

function writeItems(
  sink: ReplySink,
  mark: string,
  items: readonly ReplyValue[],
  protocol: Protocol,
): void {
  sink.number(mark, items.length);
  for (const item of items) write(sink, item, protocol);
}

function writePairs(
  sink: ReplySink,
  pairs: readonly (readonly [ReplyValue, ReplyValue])[],
  protocol: Protocol,
): void {
  for (const pair of pairs) {
    write(sink, pair[0], protocol);
    write(sink, pair[1], protocol);
  }
}

/** Replaces line breaks in an error's text by spaces, as Redis does: they would break the protocol. */
function oneLine(text: Text): Text {
  if (typeof text === "string") return text.replace(/[\r\n]/g, " ");
  if (!text.includes(0x0a) && !text.includes(0x0d)) return text;
  return text.map((byte) => (byte === 0x0a || byte === 0x0d ? 0x20 : byte));
}

class ReplySink extends ByteSink {
  /** Beyond this length, further values are left out. */
  bytesMax = Number.POSITIVE_INFINITY;

  line(mark: string, text: Text): void {
    this.byte(mark.charCodeAt(0));
    this.endLine(text);
  }

  /** Most numbers are lengths and counts, whose digits are written without a string. */
  number(mark: string, value: number | bigint): void {
    if (typeof value !== "number" || (value & 0x7fffffff) !== value) {
      this.line(mark, String(value));
      return;
    }
    let digits = 1;
    for (let rest = value | 0; rest >= 10; rest = (rest / 10) | 0) digits++;
    this.reserve(digits + 3);
    const { buffer, length } = this;
    buffer[length] = mark.charCodeAt(0);
    for (let rest = value | 0, at = length + digits; at > length; rest = (rest / 10) | 0) {
      buffer[at--] = 0x30 + (rest % 10);
    }
    buffer[length + digits + 1] = 0x0d;
    buffer[length + digits + 2] = 0x0a;
    this.length = length + digits + 3;
  }

  private endLine(text: Text): void {
    this.append(text);
    this.reserve(2);
    const { buffer, length } = this;
    buffer[length] = 0x0d;
    buffer[length + 1] = 0x0a;
    this.length = length + 2;
  }

  /** Writes a bulk string of less than 100 characters in one step. */
  shortBulk(text: string): void {
    const count = text.length;
    this.reserve(count + 7);
    const { buffer } = this;
    let at = this.length;
    buffer[at++] = 0x24;
    if (count >= 10) buffer[at++] = 0x30 + ((count / 10) | 0);
    buffer[at++] = 0x30 + (count % 10);
    buffer[at++] = 0x0d;
    buffer[at++] = 0x0a;
    for (let index = 0; index < count; index++) buffer[at++] = text.charCodeAt(index);
    buffer[at++] = 0x0d;
    buffer[at++] = 0x0a;
    this.length = at;
  }

  blob(mark: string, text: Text, prefix = ""): void {
    this.number(mark, prefix.length + text.length);
    if (prefix !== "") this.append(prefix);
    this.endLine(text);
  }
}
