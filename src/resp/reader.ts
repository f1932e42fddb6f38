/** An incremental parser for the replies of other servers. */
import { latin1Part } from "../base/bytes/bytes.ts";
import { replyBytesMax, replyDepthMax } from "../base/limits.ts";
import { type ListType, nilArray, type Reply, type ScalarType } from "./reply.ts";

export interface ReplyLimits {
  /** Maximum size of one reply in bytes, including all nested elements. */
  readonly bytesMax?: number;
  /** How many lists may be inside of each other. */
  readonly depthMax?: number;
}

export interface ReadFault {
  readonly code: "invalid" | "tooLong";
  readonly text: string;
}

/** The first line of a value has the value itself, the length of a bulk, or the count of a list's elements. */
type Form =
  | { readonly kind: "line" | "bulk"; readonly type: ScalarType; readonly pattern: RegExp | null }
  | { readonly kind: "list"; readonly type: ListType | "attribute"; readonly pattern: RegExp };

const count = /^\d+$/;
const countOrNil = /^(?:\d+|-1)$/;

/** By the first byte. Streamed strings and lists (`$?`) are refused: neither Redis nor Valkey sends them. */
const forms: ReadonlyMap<string, Form> = new Map([
  ["+", { kind: "line", type: "status", pattern: null }],
  ["-", { kind: "line", type: "error", pattern: null }],
  [":", { kind: "line", type: "integer", pattern: /^[+-]?\d+$/ }],
  [",", { kind: "line", type: "double", pattern: null }],
  // A script can return any text as a big number.
  ["(", { kind: "line", type: "number", pattern: null }],
  ["#", { kind: "line", type: "bool", pattern: /^[tf]$/ }],
  ["_", { kind: "line", type: "nil", pattern: /^$/ }],
  ["$", { kind: "bulk", type: "string", pattern: countOrNil }],
  ["=", { kind: "bulk", type: "verbatim", pattern: count }],
  ["!", { kind: "bulk", type: "error", pattern: count }],
  ["*", { kind: "list", type: "array", pattern: countOrNil }],
  ["~", { kind: "list", type: "set", pattern: count }],
  ["%", { kind: "list", type: "map", pattern: count }],
  [">", { kind: "list", type: "push", pattern: count }],
  ["|", { kind: "list", type: "attribute", pattern: count }],
]);

const carriageReturn = 0x0d;
const lineFeed = 0x0a;
const noItems: readonly Reply[] = [];

/**
 * Decodes RESP2 and RESP3 that arrives in any pieces. It looks at each byte once, and keeps only bytes that have
 * arrived: an announced length reserves nothing. Attributes are skipped.
 */
export class ReplyReader {
  /** Once this is set, nothing more is read. */
  fault: ReadFault | undefined;
  private complete: Reply[] = [];
  private readonly lists: { type: ListType | "attribute"; length: number; items: Reply[] }[] = [];
  private replyBytes = 0;
  /** Of the current value; undefined between two values. */
  private form: Form | undefined;
  /** What has arrived of the current line or bulk. */
  private held = "";
  /** Bytes of the current bulk that are still to come, with its line end; 0 while a line is read. */
  private missing = 0;
  private lastByte = 0;

  constructor(private readonly limits: ReplyLimits = {}) {}

  /** Returns the replies that end in these bytes, up to a `fault`. The caller may reuse the bytes. */
  read(bytes: Uint8Array): Reply[] {
    for (let at = 0; at < bytes.length && this.fault === undefined;) {
      if (this.form === undefined) this.begin(String.fromCharCode(bytes[at++] as number));
      else at = this.readPart(this.form, bytes, at);
    }
    this.lastByte = bytes.at(-1) ?? this.lastByte;
    const { complete } = this;
    this.complete = [];
    return complete;
  }

  private begin(sign: string): void {
    this.replyBytes++;
    this.form = forms.get(sign);
    if (this.form === undefined) this.refuse(`got ${JSON.stringify(sign)} as reply type byte`);
  }

  /** Reads a line or a bulk, or as much of it as there is. Returns where it stopped. */
  private readPart(form: Form, bytes: Uint8Array, start: number): number {
    const isLine = this.missing === 0;
    const partEnd = isLine ? this.lineEnd(bytes, start) : start + this.missing;
    const end = Math.min(partEnd, bytes.length);
    this.replyBytes += end - start;
    if (!isLine) this.missing = partEnd - end;
    if (!this.checkSize()) return end;
    if (end < partEnd) {
      this.held += latin1Part(bytes, start, end);
      return end;
    }
    // If only the LF is in this piece, the CR is held.
    const text =
      end - start < 2 ? this.held.slice(0, -1) : this.held + latin1Part(bytes, start, end - 2);
    this.held = "";
    if (isLine) this.onLine(form, text);
    else if (!this.isLineEnd(bytes, end)) this.refuse("a string is longer than announced");
    // A verbatim text begins with its format, such as `txt:`.
    else this.addScalar(form.type as ScalarType, form.type === "verbatim" ? text.slice(4) : text);
    return end;
  }

  /** Returns the offset after the next CR LF, or one beyond the bytes if there is none. */
  private lineEnd(bytes: Uint8Array, start: number): number {
    let end = bytes.indexOf(lineFeed, start) + 1;
    while (end > 0 && !this.isLineEnd(bytes, end)) end = bytes.indexOf(lineFeed, end) + 1;
    return end || bytes.length + 1;
  }

  private isLineEnd(bytes: Uint8Array, end: number): boolean {
    return (
      bytes[end - 1] === lineFeed && (end < 2 ? this.lastByte : bytes[end - 2]) === carriageReturn
    );
  }

  private onLine({ kind, type, pattern }: Form, line: string): void {
    if (pattern?.test(line) === false) {
      this.refuse(
        `got ${JSON.stringify(line.slice(0, 40))} as ${kind === "line" ? type : "length"}`,
      );
    } else if (kind === "line") this.addScalar(type, type === "bool" ? String(line === "t") : line);
    else if (line === "-1") {
      this.add(kind === "list" ? nilArray : { type: "nil", text: "", items: noItems });
      this.endValue();
    } else if (kind === "list") this.openList(type, Number(line));
    else {
      this.missing = Number(line) + 2;
      this.checkSize();
    }
  }

  private checkSize(): boolean {
    const { bytesMax = replyBytesMax } = this.limits;
    if (this.replyBytes + this.missing <= bytesMax) return true;
    this.fault = { code: "tooLong", text: `A reply is longer than ${bytesMax} bytes` };
    return false;
  }

  private openList(type: ListType | "attribute", count: number): void {
    const { depthMax = replyDepthMax } = this.limits;
    if (this.lists.length >= depthMax) {
      this.refuse(`lists are nested more than ${depthMax} deep`);
      return;
    }
    const length = type === "map" || type === "attribute" ? 2 * count : count;
    this.lists.push({ type, length, items: [] });
    this.endValue();
  }

  private addScalar(type: ScalarType, text: string): void {
    this.add({ type, text, items: noItems });
    this.endValue();
  }

  private add(value: Reply): void {
    const list = this.lists.at(-1);
    if (list === undefined) this.replyBytes = 0;
    (list?.items ?? this.complete).push(value);
  }

  /** Closes the lists that are complete. */
  private endValue(): void {
    this.form = undefined;
    const { lists } = this;
    for (let list = lists.at(-1); list && list.items.length === list.length; list = lists.at(-1)) {
      lists.pop();
      if (list.type !== "attribute") this.add({ type: list.type, text: "", items: list.items });
    }
  }

  private refuse(reason: string): void {
    this.fault = { code: "invalid", text: `Protocol error, ${reason}` };
  }
}
