/**
 * Compiles the pattern of `=~` into a program for `regex-run.ts`. The syntax is that of Rust's regex, which Redis uses.
 *
 *   any       sequence { "|" sequence }
 *   sequence  { "(?" flags ")" | atom { ("*" | "+" | "?" | "{" n ["," [m]] "}") ["?"] } }
 *   atom      "(" ["?" flags ":" | "?P<" name ">"] any ")" | "[" ["^"] items "]" | "." | "^" | "$" | escape | character
 *
 * Jumps are relative, so a repetition copies the instructions of its atom.
 */
import { hexDigit } from "../../protocol/inline";
import { byteOf, Char, placeIn } from "./input";
import {
  characterBytes,
  codeAt,
  foldCase,
  Group,
  Instruction,
  Place,
  SetFlag,
  Step,
} from "./regex-run";
import { Fault, Scratch, Work } from "./scratch";
import { Json } from "./value";

const INSTRUCTIONS_MAX: u32 = 10_000;
const NESTING_MAX: u32 = 32;
const TOO_LONG = "ERR the regular expression is too long, or nested too deeply";
const LEFT_OUT =
  "ERR \\p, \\<, \\>, \\b{...}, [:^...:], classes in classes, operations on classes, and the flags u, \
x and R are not supported in a regular expression";
/** In the order of `Flag`. `U` changes which match is found, and not whether there is one. */
const FLAG_LETTERS = "imsU";
/** Each name of POSIX is followed by its ranges. */
const POSIX_CLASSES =
  "alnum:09AZaz|alpha:AZaz|ascii:\0\x7f|blank:\t\t  |cntrl:\0\x1f\x7f\x7f|digit:09|graph:!~|lower:az|\
print: ~|punct:!/:@[`{~|space:\t\r  |upper:AZ|word:09AZ__az|xdigit:09AFaf|";

enum Flag {
  AnyCase = 1,
  Lines = 2,
  DotIsAll = 4,
}

enum Mark {
  Newline = 0x0a,
  Less = 0x3c,
  Greater = 0x3e,
  Caret = 0x5e,
  Bar = 0x7c,
}

let at: usize = 0;
let end: usize = 0;
let first: u32 = 0;
let flags: i32 = 0;
let isValid: bool = true;

/** Appends the program to `Scratch.programs`. As in Redis, a pattern with wrong syntax matches nothing. */
export function compileRegex(pattern: usize): void {
  at = Json.body(pattern);
  end = Json.end(pattern);
  first = Instruction.count;
  flags = 0;
  isValid = true;
  if (Work.spend(Json.length(pattern))) parseAny(0);
  if (!isValid || at < end) {
    Instruction.keep(first);
    add(Step.Set, 0, 0);
  }
  add(Step.Found, 0, 0);
}

function isGoing(): bool {
  return isValid && !Fault.any;
}

function next(): i32 {
  return at < end ? <i32>load<u8>(at) : Char.End;
}

function take(byte: i32): bool {
  if (next() != byte) return false;
  at++;
  return true;
}

function expect(isMet: bool): void {
  if (!isMet) isValid = false;
}

function takeCharacter(): i32 {
  expect(at < end);
  if (!isValid) return 0;
  const code = codeAt(at);
  at += characterBytes(at);
  return code;
}

function add(step: Step, left: i32, right: i32): void {
  insert(Instruction.count, step, left, right);
}

function insert(index: u32, step: Step, left: i32, right: i32): void {
  const later = Instruction.count - index;
  if (!makeRoom(1) || !Work.spend(later >> 2)) return;
  const ptr = changetype<usize>(Instruction.at(index));
  memory.copy(ptr + offsetof<Instruction>(), ptr, later * offsetof<Instruction>());
  Instruction.at(index).step = step;
  Instruction.at(index).left = left;
  Instruction.at(index).right = right;
}

function makeRoom(count: u32): bool {
  if (Instruction.count - first + count > INSTRUCTIONS_MAX) Fault.set(TOO_LONG);
  return Work.spend(count) && Scratch.programs.take(count * <u32>offsetof<Instruction>()) != 0;
}

function parseAny(depth: u32): void {
  if (depth > NESTING_MAX) Fault.set(TOO_LONG);
  let start = Instruction.count;
  /** The jumps to the end. Until that is known, each has the index of the one before. */
  let jump = -1;
  parseSequence(depth);
  while (isGoing() && take(Mark.Bar)) {
    insert(start, Step.Fork, Instruction.count - start + 2, 0);
    add(Step.Jump, jump, 0);
    start = Instruction.count;
    jump = start - 1;
    parseSequence(depth);
  }
  while (isGoing() && jump >= 0) {
    const before = Instruction.at(jump).left;
    Instruction.at(jump).left = Instruction.count - jump;
    jump = before;
  }
}

function parseSequence(depth: u32): void {
  while (isGoing() && at < end && next() != Mark.Bar && next() != Char.CloseParenthesis) {
    const start = Instruction.count;
    if (!take(Char.OpenParenthesis)) parseAtom();
    else if (!parseGroup(depth)) continue;
    while (isGoing() && parseRepetition(start)) take(Char.Question);
  }
}

/** Returns false if it only sets flags, which last to the end of the group around it. */
function parseGroup(depth: u32): bool {
  const outer = flags;
  if (take(Char.Question)) {
    if (take(0x50)) expect(next() == Mark.Less);
    if (take(Mark.Less)) skipGroupName();
    else if (!parseFlags()) return false;
  }
  parseAny(depth + 1);
  expect(take(Char.CloseParenthesis));
  flags = outer;
  return true;
}

function skipGroupName(): void {
  expect(placeIn("=!>", next()) < 0);
  while (isValid && !take(Mark.Greater)) takeCharacter();
}

/** Returns whether a group follows. */
function parseFlags(): bool {
  let isOn = true;
  for (expect(next() != Char.CloseParenthesis); isGoing();) {
    const letter = takeCharacter();
    const place = placeIn(FLAG_LETTERS, letter);
    if (letter == Char.Colon || letter == Char.CloseParenthesis) return letter == Char.Colon;
    if (letter == Char.Minus && isOn) isOn = false;
    else if (place >= 0) flags = isOn ? flags | (1 << place) : flags & ~(1 << place);
    else if (placeIn("uxR", letter) >= 0) Fault.set(LEFT_OUT);
    else expect(false);
  }
  return false;
}

function parseRepetition(start: u32): bool {
  if (take(Char.Star)) repeat(start, 0, -1);
  else if (take(Char.Plus)) repeat(start, 1, -1);
  else if (take(Char.Question)) repeat(start, 0, 1);
  else if (take(Char.OpenBrace)) {
    const least = parseCount();
    const most = take(Char.Comma) ? parseCount() : least;
    expect(take(Char.CloseBrace) && least >= 0 && (most < 0 || most >= least));
    if (isValid) repeat(start, least, most);
  } else return false;
  return true;
}

/** Returns -1 without digits. */
function parseCount(): i32 {
  let count = -1;
  while (take(Char.Space));
  for (; <u32>(next() - Char.Zero) <= 9; at++)
    count = min(max(count, 0) * 10 + next() - Char.Zero, INSTRUCTIONS_MAX);
  while (take(Char.Space));
  return count;
}

/** `most` below 0: without an end. */
function repeat(start: u32, least: i32, most: i32): void {
  const length = Instruction.count - start;
  if (most == 0 || length == 0) {
    Instruction.keep(start);
    return;
  }
  const copies = most < 0 ? max(least, 1) : most;
  // A copy that is left out ends the repetition, so few ways are open at a time.
  if (least == 0) insert(start++, Step.Fork, (length + 1) * copies + <i32>(most < 0), 0);
  for (let i = 1; i < copies && !Fault.any; i++) {
    if (i >= least) add(Step.Fork, (length + 1) * (copies - i), 0);
    const copy = Instruction.count;
    if (!makeRoom(length)) return;
    memory.copy(
      changetype<usize>(Instruction.at(copy)),
      changetype<usize>(Instruction.at(start)),
      length * offsetof<Instruction>(),
    );
  }
  if (most < 0) add(Step.Fork, -(<i32>length), 0);
}

function parseAtom(): void {
  const hasLines = (flags & Flag.Lines) != 0;
  expect(placeIn("*+?{", next()) < 0);
  if (take(Mark.Caret)) add(Step.Check, hasLines ? Place.LineStart : Place.Start, 0);
  else if (take(Char.Dollar)) add(Step.Check, hasLines ? Place.LineEnd : Place.End, 0);
  else if (next() == Char.Backslash && at + 1 < end && placeIn("AzbB", load<u8>(at, 1)) >= 0) {
    add(Step.Check, placeIn("AzbB", load<u8>(at, 1)), 0);
    at += 2;
    if (next() == Char.OpenBrace) Fault.set(LEFT_OUT);
  } else parseSet();
}

/** Each atom that takes a character is a set. */
function parseSet(): void {
  const start = Instruction.count;
  let setFlags = (flags & Flag.AnyCase) != 0 ? SetFlag.AnyCase : 0;
  if (take(Char.Dot)) {
    setFlags = SetFlag.Opposite;
    if ((flags & Flag.DotIsAll) == 0) add(Step.Range, Mark.Newline, Mark.Newline);
  } else if (take(Char.OpenBracket)) {
    if (take(Mark.Caret)) setFlags |= SetFlag.Opposite;
    do parseItem();
    while (isGoing() && !take(Char.CloseBracket));
  } else {
    addRange(parseLiteral(), -1);
  }
  insert(start, Step.Set, Instruction.count - start, setFlags);
}

function parseItem(): void {
  if (take(Char.OpenBracket)) {
    if (!take(Char.Colon) || !parsePosixClass()) Fault.set(LEFT_OUT);
    return;
  }
  if (at + 1 < end && placeIn("&-~", next()) >= 0 && next() == load<u8>(at, 1)) Fault.set(LEFT_OUT);
  const low = parseLiteral();
  const isRange = next() == Char.Minus && at + 1 < end && placeIn("]-", load<u8>(at, 1)) < 0;
  const high = isRange && take(Char.Minus) ? parseLiteral() : -1;
  expect(!isRange || (low >= 0 && low <= high));
  addRange(low, high);
}

/** `low` below 0: there is none. `high` below 0: it is one character. */
function addRange(low: i32, high: i32): void {
  if (low < 0) return;
  const code = high < 0 && (flags & Flag.AnyCase) != 0 ? foldCase(low) : low;
  add(Step.Range, code, high < 0 ? code : high);
}

function parsePosixClass(): bool {
  for (let i = 0; i < POSIX_CLASSES.length; i++) {
    let name = at;
    for (; name < end && load<u8>(name) == byteOf(POSIX_CLASSES, i); name++) {
      if (byteOf(POSIX_CLASSES, i++) != Char.Colon) continue;
      for (; byteOf(POSIX_CLASSES, i) != Mark.Bar; i += 2)
        add(Step.Range, byteOf(POSIX_CLASSES, i), byteOf(POSIX_CLASSES, i + 1));
      at = name + 1;
      return take(Char.CloseBracket);
    }
    while (byteOf(POSIX_CLASSES, i) != Mark.Bar) i++;
  }
  return false;
}

/** Returns the character. For a group such as `\d`, it adds the instruction and returns -1. */
function parseLiteral(): i32 {
  if (!take(Char.Backslash)) return takeCharacter();
  const letter = takeCharacter();
  const group = placeIn("dswDSW", letter);
  if (group >= 0) {
    add(Step.Group, group % Group.Count, <i32>(group >= Group.Count));
    return -1;
  }
  if (placeIn("atnvfr", letter) >= 0) return byteOf("\x07\t\n\v\f\r", placeIn("atnvfr", letter));
  if (placeIn("xuU", letter) >= 0) return parseCode(2 << placeIn("xuU", letter));
  if (placeIn("pP<>", letter) >= 0) Fault.set(LEFT_OUT);
  expect(letter < 0x80 && hexDigit(letter) < 0 && <u32>((letter | 32) - 0x61) >= 26);
  return letter;
}

/** Reads so many hexadecimal digits, or any number of them in braces. */
function parseCode(digits: i32): i32 {
  const hasBraces = take(Char.OpenBrace);
  let code = 0;
  do {
    const digit = hexDigit(takeCharacter());
    code = code * 16 + digit;
    expect(digit >= 0 && code <= 0x10ffff);
  } while (isValid && (hasBraces ? !take(Char.CloseBrace) : --digits > 0));
  return code;
}
