/**
 * Divides the text of a JSON document into small steps that build it. A long array, object or string is first created
 * empty, and then filled. Only the boundaries of values are checked here; the engine parses the text of each step.
 */
import { RdbDamage } from "../rdb/format.ts";
import { AHEAD_BYTES, type RdbInput } from "../rdb/input.ts";
import { Indivisible } from "./splitter.ts";

/** Texts are JSON, with one character for each byte. */
export type JsonStep =
  | { readonly kind: "root" | "text"; readonly path: string; readonly text: string }
  | {
      readonly kind: "elements" | "members";
      readonly path: string;
      readonly children: readonly Child[];
    };

interface Child {
  /** In quotes; empty for the element of an array. */
  readonly name: string;
  readonly text: string;
}

const STEP_BYTES = 32 * 1024;
const STEP_CHILDREN = 1024;
/** These are the engine's limits. */
const PATH_BYTES_MAX = 64 * 1024;
const DEPTH_MAX = 128;

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const COMMA = 0x2c;
const COLON = 0x3a;
const SPACE = 0x20;
const OPEN_ARRAY = 0x5b;
const CLOSE_ARRAY = 0x5d;
const OPEN_OBJECT = 0x7b;
const CLOSE_OBJECT = 0x7d;
const LETTER_U = 0x75;
const emptyValues = new Map([
  [QUOTE, '""'],
  [OPEN_ARRAY, "[]"],
  [OPEN_OBJECT, "{}"],
]);

export function* jsonSteps(input: RdbInput): Generator<JsonStep> {
  yield { kind: "root", path: "$", text: emptyValue(input) };
  yield* fill(input, "$", 1);
  if (input.peek(1).length > 0) throw new Indivisible();
}

function nextToken(input: RdbInput): number {
  while (input.nextByte() <= SPACE) input.byte();
  return input.nextByte();
}

function expectToken(input: RdbInput, token: number): void {
  if (nextToken(input) !== token) throw new RdbDamage();
  input.byte();
}

/** Returns the empty value of the kind that comes next. */
function emptyValue(input: RdbInput): string {
  const text = emptyValues.get(nextToken(input));
  if (text === undefined) throw new Indivisible();
  return text;
}

function* fill(input: RdbInput, path: string, depth: number): Generator<JsonStep> {
  const first = input.byte();
  if (first === QUOTE) return yield* fillString(input, path);
  if (depth > DEPTH_MAX) throw new Indivisible();
  const kind = first === OPEN_ARRAY ? "elements" : "members";
  const last = first === OPEN_ARRAY ? CLOSE_ARRAY : CLOSE_OBJECT;
  let children: Child[] = [];
  let start = input.position;
  for (let index = 0; nextToken(input) !== last; index++) {
    if (index > 0) expectToken(input, COMMA);
    const name = kind === "members" ? shortValue(input, depth) : "";
    if (name === undefined || path.length + (name || String(index)).length + 2 >= PATH_BYTES_MAX)
      throw new Indivisible();
    if (kind === "members") expectToken(input, COLON);
    const text = shortValue(input, depth);
    children.push({ name, text: text ?? emptyValue(input) });
    if (
      text !== undefined &&
      input.position - start < STEP_BYTES &&
      children.length < STEP_CHILDREN
    )
      continue;
    yield { kind, path, children };
    if (text === undefined) yield* fill(input, `${path}[${name || index}]`, depth + 1);
    children = [];
    start = input.position;
  }
  input.byte();
  if (children.length > 0) yield { kind, path, children };
}

/** Reads the next name or value inside a container. Returns undefined, and reads nothing, if it is long. */
function shortValue(input: RdbInput, outerDepth: number): string | undefined {
  nextToken(input);
  const bytes = input.peek(AHEAD_BYTES);
  let depth = 0;
  for (let at = 0; at < bytes.length; at++) {
    const byte = bytes[at];
    const closes = byte === CLOSE_ARRAY || byte === CLOSE_OBJECT;
    if (depth === 0 && (closes || byte === COMMA || byte === COLON)) {
      if (at === 0) throw new RdbDamage();
      input.skip(at);
      return bytes.toString("latin1", 0, at);
    }
    if (closes) depth--;
    else if (byte === OPEN_ARRAY || byte === OPEN_OBJECT) {
      if (outerDepth + ++depth > DEPTH_MAX) throw new Indivisible();
    } else if (byte === QUOTE) {
      for (at++; at < bytes.length && bytes[at] !== QUOTE; at++) if (bytes[at] === BACKSLASH) at++;
    }
  }
  return undefined;
}

function* fillString(input: RdbInput, path: string): Generator<JsonStep> {
  while (input.nextByte() !== QUOTE) {
    const bytes = input.peek(AHEAD_BYTES);
    let at = 0;
    while (
      at < bytes.length &&
      bytes[at] !== QUOTE &&
      (at < STEP_BYTES || continuesCharacter(bytes, at))
    ) {
      if (bytes[at] !== BACKSLASH) at++;
      else at += bytes[at + 1] === LETTER_U ? 6 : 2;
    }
    yield { kind: "text", path, text: `"${input.bytes(at).toString("latin1")}"` };
  }
  input.byte();
}

/** Returns true within a UTF-8 sequence, and before the escape for the second half of a surrogate pair. */
function continuesCharacter(bytes: Buffer, at: number): boolean {
  return /^(?:[\x80-\xbf]|\\u[dD][c-fC-F])/.test(bytes.toString("latin1", at, at + 4));
}
