/**
 * Matches a string against a regular expression compiled by `regex.ts`. All possible paths through the program advance
 * together, one character at a time, and each instruction is reached at most once per character (Thompson, 1968). The
 * running time is therefore linear in the length of the string.
 */
import { casemap } from "util/casemap";
import { isAlpha, isSpace } from "util/string";
import { Fault, Scratch, Work } from "./scratch";
import { Json } from "./value";

export enum Step {
  /** Takes a character of the `left` items that follow. `right` has the bits of `SetFlag`. */
  Set,
  /** An item: from `left` to `right`. */
  Range,
  /** An item: the `Group` in `left`; if `right` is 1, all other characters. */
  Group,
  /** Continues only at the `Place` in `left`. */
  Check,
  /** Continues at the next instruction, and `left` further on. */
  Fork,
  Jump,
  Found,
}

export enum SetFlag {
  Opposite = 1,
  AnyCase = 2,
}

export enum Group {
  Digit,
  Space,
  Word,
  Count,
}

export enum Place {
  Start,
  End,
  WordEdge,
  NoWordEdge,
  LineStart,
  LineEnd,
}

@unmanaged
export class Instruction {
  step: Step;
  left: i32;
  right: i32;

  @inline static get count(): u32 {
    return Scratch.programs.length / <u32>offsetof<Instruction>();
  }

  @inline static at(index: u32): Instruction {
    return changetype<Instruction>(Scratch.programs.base + index * offsetof<Instruction>());
  }

  @inline static keep(count: u32): void {
    Scratch.programs.length = count * <u32>offsetof<Instruction>();
  }
}

const NEWLINE = 0x0a;
const NONE = -1;

const TOO_SLOW = "ERR the regular expression takes too many steps on these strings";

/** The two cases of the current character, once they are needed. */
let upper = NONE;
let lower = NONE;

/** Returns the same for all cases of a letter. */
export function foldCase(code: i32): i32 {
  return casemap(casemap(code, 1), 0);
}

/** Stored strings are valid UTF-8. */
export function characterBytes(at: usize): u32 {
  return max<u32>(clz(~((<u32>load<u8>(at)) << 24)), 1);
}

export function codeAt(at: usize): i32 {
  const bytes = characterBytes(at);
  let code = <i32>load<u8>(at);
  if (bytes > 1) code &= 0x7f >> bytes;
  for (let i: u32 = 1; i < bytes; i++) code = (code << 6) | (load<u8>(at + i) & 63);
  return code;
}

/** Returns whether the program in these instructions matches any part of the string. */
export function matchesRegex(first: u32, length: u32, text: usize): bool {
  const table = Scratch.tables.length;
  // For each instruction the last round that has reached it; and those to reach in this round and in the next.
  const rounds = Scratch.tables.take(length * 28);
  if (rounds == 0 || !Work.spend(length >> 4)) return false;
  memory.fill(rounds, 0, length << 2);
  let pending = rounds + length * 4;
  let later = rounds + length * 16;
  let count: u32 = 0;
  let before = NONE;
  let isFound = false;
  const end = Json.end(text);
  for (let at = Json.body(text), round: u32 = 1; !isFound; round++) {
    const code = at < end ? codeAt(at) : NONE;
    let laterCount: u32 = 0;
    upper = NONE;
    let steps: u32 = 0;
    store<u32>(pending + (count++ << 2), 0);
    for (; count > 0 && !isFound; steps++) {
      const index = load<u32>(pending + (--count << 2));
      if (load<u32>(rounds + (index << 2)) == round) continue;
      store<u32>(rounds + (index << 2), round);
      const instruction = Instruction.at(first + index);
      const step = instruction.step;
      if (step == Step.Set) {
        steps += instruction.left >> ((instruction.right & SetFlag.AnyCase) != 0 ? 0 : 1);
        if (code != NONE && isInSet(first + index, code))
          store<u32>(later + (laterCount++ << 2), index + 1 + instruction.left);
      } else if (step == Step.Found) isFound = true;
      else {
        if (step != Step.Check) store<u32>(pending + (count++ << 2), index + instruction.left);
        if (step == Step.Check ? isAt(instruction.left, before, code) : step == Step.Fork)
          store<u32>(pending + (count++ << 2), index + 1);
      }
    }
    // An instruction takes far less time than a look at a value.
    const cost = 1 + (steps >> 2);
    if (Work.left < <i64>cost) Fault.set(TOO_SLOW);
    if (!Work.spend(cost) || code == NONE) break;
    const emptied = pending;
    pending = later;
    later = emptied;
    count = laterCount;
    before = code;
    at += characterBytes(at);
  }
  Scratch.tables.length = table;
  return isFound;
}

function isInSet(index: u32, code: i32): bool {
  const flags = Instruction.at(index).right;
  let isIn = isInItems(index, code);
  if (!isIn && (flags & SetFlag.AnyCase) != 0) {
    if (upper == NONE) {
      upper = casemap(code, 1);
      lower = foldCase(code);
    }
    isIn = (upper != code && isInItems(index, upper)) || (lower != code && isInItems(index, lower));
  }
  return isIn != ((flags & SetFlag.Opposite) != 0);
}

function isInItems(set: u32, code: i32): bool {
  for (let i = Instruction.at(set).left; i > 0; i--) {
    const item = Instruction.at(set + i);
    if (item.step == Step.Range) {
      if (code >= item.left && code <= item.right) return true;
    } else if (isInGroup(item.left, code) != (item.right == 1)) return true;
  }
  return false;
}

function isInGroup(group: Group, code: i32): bool {
  const isDigit = <u32>(code - 0x30) <= 9;
  if (group == Group.Digit || code == NONE) return isDigit;
  // The library has the blanks of JavaScript.
  if (group == Group.Space) return code == 0x85 || (code != 0xfeff && isSpace(code));
  return isDigit || code == 0x5f || <u32>(code - 0x300) < 0x70 || isAlpha(code);
}

function isAt(place: Place, before: i32, after: i32): bool {
  if (place == Place.Start || place == Place.End)
    return (place == Place.Start ? before : after) == NONE;
  if (place == Place.LineStart) return before == NONE || before == NEWLINE;
  if (place == Place.LineEnd) return after == NONE || after == NEWLINE;
  const isEdge = isInGroup(Group.Word, before) != isInGroup(Group.Word, after);
  return isEdge == (place == Place.WordEdge);
}
