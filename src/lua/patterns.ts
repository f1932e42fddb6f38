/**
 * Lua's patterns (manual, section 5.4.1), for the functions in `pattern-functions.ts`. Lua's own functions cannot be
 * interrupted: with the right pattern and text, one call would block the server for years.
 */
import { unreachable } from "../base/assert.ts";

const captureMax = 32;

type Repeat = "once" | "?" | "*" | "+" | "-";

type Item =
  /** One byte of a set: 256 flags. */
  | { readonly kind: "byte"; readonly set: Uint8Array; readonly repeat: Repeat }
  | { readonly kind: "open"; readonly isPosition: boolean }
  | { readonly kind: "close" }
  /** The same text as an earlier capture. */
  | { readonly kind: "capture"; readonly index: number }
  | { readonly kind: "balanced"; readonly open: number; readonly close: number }
  /** A place where the set begins. */
  | { readonly kind: "frontier"; readonly set: Uint8Array }
  | { readonly kind: "end" }
  /** The pattern is wrong here. Lua notices this only when a match gets so far. */
  | { readonly kind: "wrong"; readonly text: string };

export interface Pattern {
  readonly items: readonly Item[];
  /** It begins with `^`. */
  readonly isAnchored: boolean;
}

const punctuation = /[!-/:-@[-`{-~]/;
/** The character classes, as the C library knows them without a locale. */
const classes: Readonly<Record<string, (code: number, character: string) => boolean>> = {
  a: (_, character) => /[A-Za-z]/.test(character),
  c: (code) => code < 32 || code === 127,
  d: (_, character) => /[0-9]/.test(character),
  l: (_, character) => /[a-z]/.test(character),
  p: (_, character) => punctuation.test(character),
  s: (code) => code === 32 || (code >= 9 && code <= 13),
  u: (_, character) => /[A-Z]/.test(character),
  w: (_, character) => /[A-Za-z0-9]/.test(character),
  x: (_, character) => /[A-Fa-f0-9]/.test(character),
  z: (code) => code === 0,
};

/** The sets of single characters and of `%x`, by their text in a pattern. */
const knownSets = new Map<string, Uint8Array>();

function setOf(name: string, test: (code: number, character: string) => boolean): Uint8Array {
  let set = knownSets.get(name);
  if (set === undefined) {
    set = new Uint8Array(256).map((_, code) => (test(code, String.fromCharCode(code)) ? 1 : 0));
    knownSets.set(name, set);
  }
  return set;
}

/** Returns the set of `%x`: a class, its complement in capitals, or the character itself. */
function escapedSet(character: string): Uint8Array {
  const test = classes[character.toLowerCase()];
  if (test === undefined) return setOf(`%${character}`, (_, each) => each === character);
  const isClass = character === character.toLowerCase();
  return setOf(`%${character}`, (code, each) => test(code, each) === isClass);
}

/** Limits of a pattern: its bytes, and its repetitions, each of which needs a nested call. */
const lengthMax = 32_768;
const repeatsMax = 1000;
const tooComplex: Item = { kind: "wrong", text: "pattern too complex" };

const compiled = new Map<string, Pattern>();
const compiledMax = 256;
const compiledLengthMax = 256;

/**
 * Reads a pattern; one character for each byte. It ends at a zero byte, as in Lua. `hasAnchor`: a `^` at its beginning
 * has its special meaning.
 */
export function readPattern(source: string, hasAnchor: boolean): Pattern {
  if (source.length > lengthMax) return { items: [tooComplex], isAnchored: false };
  const key = (hasAnchor ? "^" : " ") + source;
  let pattern = compiled.get(key);
  if (pattern === undefined) {
    if (compiled.size >= compiledMax) compiled.clear();
    pattern = new PatternReader(source.split("\0", 1)[0] as string).read(hasAnchor);
    if (source.length <= compiledLengthMax) compiled.set(key, pattern);
  }
  return pattern;
}

class PatternReader {
  private at = 0;
  private repeats = 0;

  constructor(private readonly text: string) {}

  read(hasAnchor: boolean): Pattern {
    const isAnchored = hasAnchor && this.text.startsWith("^");
    if (isAnchored) this.at++;
    const items: Item[] = [];
    while (this.at < this.text.length) {
      const item = this.item();
      items.push(item);
      if (item.kind === "wrong") break;
    }
    return { items, isAnchored };
  }

  private item(): Item {
    const { text } = this;
    const character = text[this.at] as string;
    const next = text[this.at + 1];
    if (character === "(") {
      this.at += next === ")" ? 2 : 1;
      return { kind: "open", isPosition: next === ")" };
    }
    if (character === ")") {
      this.at++;
      return { kind: "close" };
    }
    if (character === "$" && next === undefined) {
      this.at++;
      return { kind: "end" };
    }
    if (character === "%" && next !== undefined) {
      if (next === "b") return this.balanced();
      if (next === "f") return this.frontier();
      if (/[0-9]/.test(next)) {
        this.at += 2;
        return { kind: "capture", index: Number(next) - 1 };
      }
    }
    const set = this.set();
    if (typeof set === "string") return { kind: "wrong", text: set };
    const mark = text[this.at];
    const isRepeat = mark === "?" || mark === "*" || mark === "+" || mark === "-";
    if (isRepeat && ++this.repeats > repeatsMax) return tooComplex;
    if (isRepeat) this.at++;
    return { kind: "byte", set, repeat: isRepeat ? mark : "once" };
  }

  private balanced(): Item {
    const [open, close] = [this.text.charCodeAt(this.at + 2), this.text.charCodeAt(this.at + 3)];
    if (Number.isNaN(close)) return { kind: "wrong", text: "unbalanced pattern" };
    this.at += 4;
    return { kind: "balanced", open, close };
  }

  private frontier(): Item {
    this.at += 2;
    if (this.text[this.at] !== "[") {
      return { kind: "wrong", text: "missing '[' after '%f' in pattern" };
    }
    const set = this.set();
    return typeof set === "string" ? { kind: "wrong", text: set } : { kind: "frontier", set };
  }

  /** Reads a single character, a class or a set in brackets. Returns what is wrong otherwise. */
  private set(): Uint8Array | string {
    const { text } = this;
    const character = text[this.at++] as string;
    if (character === ".") return setOf(character, () => true);
    if (character === "[") return this.brackets();
    if (character !== "%") return setOf(character, (_, each) => each === character);
    const escaped = text[this.at++];
    return escaped === undefined ? "malformed pattern (ends with '%')" : escapedSet(escaped);
  }

  private brackets(): Uint8Array | string {
    const { text } = this;
    const isComplement = text[this.at] === "^";
    if (isComplement) this.at++;
    const set = new Uint8Array(256);
    const from = this.at;
    // A bracket right at the beginning belongs to the set.
    while (text[this.at] !== "]" || this.at === from) {
      const character = text[this.at++];
      if (character === undefined) return "malformed pattern (missing ']')";
      if (character === "%" && text[this.at] !== undefined) {
        const escaped = escapedSet(text[this.at++] as string);
        for (let code = 0; code < 256; code++)
          set[code] = (set[code] as number) | (escaped[code] as number);
        continue;
      }
      const last = text[this.at + 1];
      if (text[this.at] === "-" && last !== undefined && last !== "]") {
        this.at += 2;
        set.fill(1, character.charCodeAt(0), last.charCodeAt(0) + 1);
      } else set[character.charCodeAt(0)] = 1;
    }
    this.at++;
    return isComplement ? set.map((has) => 1 - has) : set;
  }
}

/** What is wrong with a pattern or with its use. */
export class PatternError extends Error {}

/** Steps after which `onSteps` is called. */
const stepsMax = 10_000;
const unfinished = -1;
const position = -2;

/** Matches a text, which is the part of `bytes` from `from` to `end`. */
export class Matcher {
  /** Captures of the last match. A length may be `position`. */
  readonly starts: number[] = [];
  readonly lengths: number[] = [];
  count = 0;
  /** Steps that `onSteps` has not got yet. */
  steps = 0;

  constructor(
    private readonly items: readonly Item[],
    private readonly bytes: Uint8Array,
    private readonly from: number,
    private readonly end: number,
    private readonly onSteps: (steps: number) => void,
  ) {}

  /** Returns the end of the match that begins at `at`; -1 if there is none. */
  matchAt(at: number): number {
    this.count = 0;
    return this.match(at, 0);
  }

  isPosition(index: number): boolean {
    const length = this.lengths[index];
    if (length === unfinished) throw new PatternError("unfinished capture");
    return length === position;
  }

  private match(start: number, first: number): number {
    const { items, bytes, end } = this;
    let at = start;
    for (let index = first; ; index++) {
      if (++this.steps >= stepsMax) {
        this.onSteps(this.steps);
        this.steps = 0;
      }
      const item = items[index];
      if (item === undefined) return at;
      switch (item.kind) {
        case "byte":
          if (item.repeat !== "once") return this.repeat(item.set, item.repeat, at, index + 1);
          if (at >= end || item.set[bytes[at] as number] === 0) return -1;
          at++;
          break;
        case "open":
          return this.open(at, index + 1, item.isPosition ? position : unfinished);
        case "close":
          return this.close(at, index + 1);
        case "capture": {
          const length = this.captured(item.index);
          // A position is no text, and never the same.
          if (length === position) return -1;
          if (!this.isSame(this.starts[item.index] as number, at, length)) return -1;
          at += length;
          break;
        }
        case "balanced":
          at = this.balanced(at, item.open, item.close);
          if (at < 0) return -1;
          break;
        case "frontier": {
          const before = at === this.from ? 0 : (bytes[at - 1] as number);
          const after = at === end ? 0 : (bytes[at] as number);
          if (item.set[before] === 1 || item.set[after] === 0) return -1;
          break;
        }
        case "end":
          return at === end ? at : -1;
        case "wrong":
          throw new PatternError(item.text);
        default:
          unreachable(item);
      }
    }
  }

  private repeat(set: Uint8Array, repeat: Repeat, at: number, rest: number): number {
    const { bytes, end } = this;
    const has = (place: number): boolean => place < end && set[bytes[place] as number] === 1;
    if (repeat === "-") {
      for (let place = at; ; place++) {
        const result = this.match(place, rest);
        if (result >= 0 || !has(place)) return result;
      }
    }
    let last = at;
    const most = repeat === "?" ? at + 1 : end;
    while (last < most && has(last)) last++;
    this.steps += last - at;
    const least = repeat === "+" ? at + 1 : at;
    for (; last >= least; last--) {
      const result = this.match(last, rest);
      if (result >= 0) return result;
    }
    return -1;
  }

  private open(at: number, rest: number, length: number): number {
    if (this.count >= captureMax) throw new PatternError("too many captures");
    this.starts[this.count] = at;
    this.lengths[this.count] = length;
    this.count++;
    const result = this.match(at, rest);
    if (result < 0) this.count--;
    return result;
  }

  private close(at: number, rest: number): number {
    let index = this.count - 1;
    while (index >= 0 && this.lengths[index] !== unfinished) index--;
    if (index < 0) throw new PatternError("invalid pattern capture");
    this.lengths[index] = at - (this.starts[index] as number);
    const result = this.match(at, rest);
    if (result < 0) this.lengths[index] = unfinished;
    return result;
  }

  private captured(index: number): number {
    const length = this.lengths[index];
    if (index < 0 || index >= this.count || length === undefined || length === unfinished) {
      throw new PatternError("invalid capture index");
    }
    return length;
  }

  private isSame(from: number, at: number, length: number): boolean {
    const { bytes } = this;
    if (this.end - at < length) return false;
    this.steps += length;
    for (let i = 0; i < length; i++) if (bytes[from + i] !== bytes[at + i]) return false;
    return true;
  }

  private balanced(at: number, open: number, close: number): number {
    const { bytes, end } = this;
    if (at >= end || bytes[at] !== open) return -1;
    let depth = 1;
    for (let place = at + 1; place < end; place++) {
      this.steps++;
      if (bytes[place] === close) {
        if (--depth === 0) return place + 1;
      } else if (bytes[place] === open) depth++;
    }
    return -1;
  }
}
