/** `cjson.decode`: results and errors are those of Lua CJSON 2.1.0, which Redis has. */
import { latin1Part } from "../base/bytes.ts";
import type { LuaState } from "./api.ts";
import { codePointBytes } from "./utf8.ts";
import type { LuaVm } from "./vm.ts";

export interface JsonDecodeOptions {
  maxDepth: number;
  /** Whether NaN, infinity, hexadecimal numbers and leading zeros are accepted. */
  invalidNumbers: boolean;
}

type Token =
  | "T_OBJ_BEGIN"
  | "T_OBJ_END"
  | "T_ARR_BEGIN"
  | "T_ARR_END"
  | "T_STRING"
  | "T_NUMBER"
  | "T_BOOLEAN"
  | "T_NULL"
  | "T_COLON"
  | "T_COMMA"
  | "T_END"
  | "T_ERROR";

const marks: Readonly<Record<string, Token>> = {
  "{": "T_OBJ_BEGIN",
  "}": "T_OBJ_END",
  "[": "T_ARR_BEGIN",
  "]": "T_ARR_END",
  ",": "T_COMMA",
  ":": "T_COLON",
  "\0": "T_END",
};
const marksByCode = Array.from({ length: 256 }, (_, code) => marks[String.fromCharCode(code)]);

const escapes: Readonly<Record<string, string>> = {
  '"': '"',
  "\\": "\\",
  "/": "/",
  b: "\b",
  t: "\t",
  n: "\n",
  f: "\f",
  r: "\r",
};

const backslash = 0x5c;
const quote = 0x22;
const numberForm = /[-+]?(?:infinity|inf|nan|0x[0-9a-f]+|(?:\d+\.?\d*|\.\d+)(?:e[-+]?\d+)?)/iy;
/** Numbers that JSON does not allow, but C does. */
const lenientForm = /\+|-?(?:0[x0-9]|inf|nan)/iy;

/** Decodes a text and pushes the value. */
export class JsonDecoder {
  private at = 0;
  private depth = 0;
  /** The current token: its start, and its value or what is wrong with it. */
  private token: Token = "T_END";
  private start = 0;
  /** Where the content of a string ends. It begins after `start`. */
  private textEnd = 0;
  private number = 0;
  private isTrue = false;
  private problem = "";

  /** `source` is a copy of the text with a zero byte at its end. */
  constructor(
    private readonly vm: LuaVm,
    private readonly state: LuaState,
    private readonly source: Uint8Array,
    private readonly options: JsonDecodeOptions,
  ) {}

  decode(): void {
    const { source } = this;
    if (source.length > 2 && (source[0] === 0 || source[1] === 0)) {
      this.vm.fail(this.state, "JSON parser does not support UTF-16 or UTF-32");
    }
    this.next();
    this.value();
    this.next();
    if (this.token !== "T_END") this.fail("the end");
  }

  private value(): void {
    const { vm, state } = this;
    const { api } = vm;
    switch (this.token) {
      case "T_STRING":
        this.pushString();
        return;
      case "T_NUMBER":
        api.lua_pushnumber(state, this.number);
        return;
      case "T_BOOLEAN":
        api.lua_pushboolean(state, this.isTrue ? 1 : 0);
        return;
      case "T_NULL":
        api.lua_pushlightuserdata(state, 0);
        return;
      case "T_OBJ_BEGIN":
        this.object();
        return;
      case "T_ARR_BEGIN":
        this.array();
        return;
      default:
        this.fail("value");
    }
  }

  private pushString(): void {
    this.vm.pushBytes(this.state, this.source, this.start + 1, this.textEnd - this.start - 1);
  }

  private descend(slots: number): void {
    this.depth++;
    const { vm, state, depth } = this;
    if (depth <= this.options.maxDepth && vm.api.lua_checkstack(state, slots) !== 0) return;
    vm.fail(state, `Found too many nested data structures (${depth}) at character ${this.at}`);
  }

  private object(): void {
    const { vm, state } = this;
    this.descend(3);
    vm.api.lua_createtable(state, 0, 0);
    this.next();
    for (let isOpen = !this.is("T_OBJ_END"); isOpen; isOpen = this.continues("T_OBJ_END")) {
      if (!this.is("T_STRING")) this.fail("object key string");
      this.pushString();
      this.next();
      if (!this.is("T_COLON")) this.fail("colon");
      this.next();
      this.value();
      vm.api.lua_rawset(state, -3);
    }
    this.depth--;
  }

  private array(): void {
    const { vm, state } = this;
    this.descend(2);
    vm.api.lua_createtable(state, 0, 0);
    this.next();
    let index = 1;
    for (let isOpen = !this.is("T_ARR_END"); isOpen; isOpen = this.continues("T_ARR_END")) {
      this.value();
      vm.api.lua_rawseti(state, -2, index++);
    }
    this.depth--;
  }

  /** Reads what follows an element. Returns false if that is `end`, and otherwise reads on to the next element. */
  private continues(end: Token): boolean {
    this.next();
    if (this.is(end)) return false;
    if (!this.is("T_COMMA")) this.fail(`comma or ${end === "T_OBJ_END" ? "object" : "array"} end`);
    this.next();
    return true;
  }

  private is(token: Token): boolean {
    return this.token === token;
  }

  private fail(expected: string): never {
    const found = this.token === "T_ERROR" ? this.problem : this.token;
    const place = this.start + 1;
    this.vm.fail(this.state, `Expected ${expected} but found ${found} at character ${place}`);
  }

  private next(): void {
    const { source } = this;
    while (isBlank(source[this.at] as number)) this.at++;
    this.start = this.at;
    const code = source[this.at] as number;
    const mark = marksByCode[code];
    if (mark !== undefined) {
      this.token = mark;
      if (mark !== "T_END") this.at++;
    } else if (code === quote) this.readString();
    else if (code === 0x2d || isDigit(code)) {
      if (!this.options.invalidNumbers && this.isLenientNumber()) this.refuse("invalid number");
      else this.readNumber();
    } else if (this.reads("true") || this.reads("false")) {
      this.token = "T_BOOLEAN";
      this.isTrue = code === 0x74;
    } else if (this.reads("null")) this.token = "T_NULL";
    else if (this.options.invalidNumbers && this.isLenientNumber()) this.readNumber();
    else this.refuse("invalid token");
  }

  private refuse(problem: string): void {
    this.token = "T_ERROR";
    this.start = this.at;
    this.problem = problem;
  }

  private reads(word: string): boolean {
    const { source, at } = this;
    for (let i = 0; i < word.length; i++) {
      if (source[at + i] !== word.charCodeAt(i)) return false;
    }
    this.at += word.length;
    return true;
  }

  /** The next characters that may belong to a number. */
  private ahead(): string {
    const { source, at } = this;
    let end = at;
    while (end < at + numberBytesMax && mayBeInNumber(source[end] as number)) end++;
    return latin1Part(source, at, end);
  }

  private isLenientNumber(): boolean {
    lenientForm.lastIndex = 0;
    return lenientForm.test(this.ahead());
  }

  /** Reads digits that a double holds exactly, which most numbers are. Returns false for other numbers. */
  private readsPlainInteger(): boolean {
    const { source } = this;
    let value = 0;
    let end = this.at;
    for (; isDigit(source[end] as number); end++)
      value = value * 10 + ((source[end] as number) - 0x30);
    if (value > Number.MAX_SAFE_INTEGER || mayBeInNumber(source[end] as number)) return false;
    this.number = value;
    this.at = end;
    return true;
  }

  private readNumber(): void {
    this.token = "T_NUMBER";
    if (this.readsPlainInteger()) return;
    numberForm.lastIndex = 0;
    const text = numberForm.exec(this.ahead())?.[0];
    if (text === undefined) {
      this.refuse("invalid number");
      return;
    }
    this.number = numberOf(text);
    this.at += text.length;
  }

  private readString(): void {
    const { source } = this;
    this.at++;
    while (source[this.at] !== quote && source[this.at] !== backslash) {
      if (source[this.at] === 0) {
        this.refuse("unexpected end of string");
        return;
      }
      this.at++;
    }
    this.token = "T_STRING";
    if (source[this.at] === quote) this.textEnd = this.at++;
    else this.readEscaped();
  }

  /** Reads the rest of a string that has escapes. */
  private readEscaped(): void {
    const { source } = this;
    // The result is never longer than its source, so it takes the place of that.
    let end = this.at;
    for (let code = source[this.at]; code !== quote; code = source[this.at]) {
      if (code === 0 || code === undefined) {
        this.refuse("unexpected end of string");
        return;
      }
      if (code !== backslash) {
        source[end++] = code;
        this.at++;
        continue;
      }
      const letter = String.fromCharCode(source[this.at + 1] as number);
      if (letter === "u") {
        const point = this.readCodePoint();
        if (point === undefined) {
          this.refuse("invalid unicode escape code");
          return;
        }
        for (const byte of codePointBytes(point)) source[end++] = byte;
        continue;
      }
      const plain = escapes[letter];
      if (plain === undefined) {
        this.refuse("invalid escape code");
        return;
      }
      source[end++] = plain.charCodeAt(0);
      this.at += 2;
    }
    this.at++;
    this.textEnd = end;
  }

  /** Reads `\uXXXX`, or two of them that form one character. */
  private readCodePoint(): number | undefined {
    const first = this.hexAt(this.at);
    if (first === undefined) return undefined;
    if ((first & 0xf800) !== 0xd800) {
      this.at += 6;
      return first;
    }
    const second = (first & 0x400) === 0 ? this.hexAt(this.at + 6) : undefined;
    if (second === undefined || (second & 0xfc00) !== 0xdc00) return undefined;
    this.at += 12;
    return (((first & 0x3ff) << 10) | (second & 0x3ff)) + 0x10000;
  }

  private hexAt(at: number): number | undefined {
    const text = latin1Part(this.source, at, Math.min(this.source.length, at + 6));
    return /^\\u[0-9a-f]{4}$/i.test(text) ? Number.parseInt(text.slice(2), 16) : undefined;
  }
}

/** Longer numbers do not differ from their beginning by as much as a double can show. */
const numberBytesMax = 1100;

function isBlank(code: number): boolean {
  return code === 0x20 || code === 0x0a || code === 0x0d || code === 0x09;
}

function isDigit(code: number): boolean {
  return code >= 0x30 && code <= 0x39;
}

/** Letters, digits, signs and the point. */
function mayBeInNumber(code: number): boolean {
  const isLetter = (code | 0x20) >= 0x61 && (code | 0x20) <= 0x7a;
  return isLetter || isDigit(code) || code === 0x2b || code === 0x2d || code === 0x2e;
}

function numberOf(text: string): number {
  const decimal = Number(text);
  if (!Number.isNaN(decimal)) return decimal;
  const sign = text.startsWith("-") ? -1 : 1;
  const plain = text.toLowerCase().replace(/^[-+]/, "");
  if (plain.startsWith("inf")) return sign * Number.POSITIVE_INFINITY;
  return sign * (plain === "nan" ? Number.NaN : Number(plain));
}
