/** Evaluates a compiled JSONPath against a document. Matches are returned in the order that RFC 9535 specifies. */

import { Build } from "./build";
import { compareJson } from "./compare";
import { elementOf, memberOf } from "./document";
import { Op, Path, PathNode } from "./path";
import { compileRegex } from "./regex";
import { Instruction, matchesRegex } from "./regex-run";
import { Fault, Scratch, Work } from "./scratch";
import { Json, Kind, Tag } from "./value";

@unmanaged
export class Match {
  value: usize;
  /** The container; 0 for the root. */
  parent: usize;
  /** The member's name, or the value itself. */
  start: usize;
  /** The number of containers around the value. */
  depth: u32;

  @inline static get count(): u32 {
    return Scratch.matches.length / <u32>offsetof<Match>();
  }

  @inline static at(index: u32): Match {
    return changetype<Match>(Scratch.matches.base + index * offsetof<Match>());
  }

  @inline static keep(count: u32): void {
    Scratch.matches.length = count * <u32>offsetof<Match>();
  }
}

const STEPS_PER_MATCH: u32 = 4;

let root: usize = 0;
let openTests: u32 = 0;
let searchNumber: i32 = 0;

/** Adds the matches of the current path. Returns false after a fault. */
export function findMatches(document: usize): bool {
  root = document;
  searchNumber = max(searchNumber + 1, 1);
  follow(Path.first, 0, document, 0);
  return !Fault.any;
}

/** Returns the value of the element or member at `start`. */
function valueAt(parent: usize, start: usize): usize {
  return parent != 0 && Json.isObject(parent) ? Json.end(start) : start;
}

function addMatch(value: usize, parent: usize, start: usize, depth: u32): void {
  const match = changetype<Match>(Scratch.matches.take(<u32>offsetof<Match>()));
  // A match that is kept costs more than one that a filter only looks at.
  if (!Work.spend(openTests == 0 ? STEPS_PER_MATCH : 1)) return;
  match.value = value;
  match.parent = parent;
  match.start = start;
  match.depth = depth;
}

function follow(segmentPtr: usize, parent: usize, start: usize, depth: u32): void {
  const value = valueAt(parent, start);
  if (segmentPtr == 0) addMatch(value, parent, start, depth);
  if (segmentPtr == 0 || !Json.isContainer(value)) return;
  const segment = PathNode.at(segmentPtr);
  for (let at = segment.child; at != 0 && Work.spend(1); at = PathNode.at(at).next) {
    const selector = PathNode.at(at);
    if (selector.op == Op.Name) followName(selector, segment.next, value, depth + 1);
    else if (selector.op == Op.Index || selector.op == Op.Slice)
      followRange(selector, segment.next, value, depth + 1);
    else followEach(selector.child, segment.next, value, depth + 1);
  }
  if (segment.op == Op.Descendants) followEach(0, segmentPtr, value, depth + 1);
}

function followName(selector: PathNode, rest: usize, object: usize, depth: u32): void {
  if (!Json.isObject(object)) return;
  const start = memberOf(root, object, Build.at(selector.operand));
  if (start != 0 && !Fault.any) follow(rest, object, start, depth);
}

/** An index below 0 counts from the end. */
export function fromStart(index: i64, count: i64): i64 {
  return index < 0 ? index + count : index;
}

function followRange(selector: PathNode, rest: usize, array: usize, depth: u32): void {
  if (Json.isObject(array)) return;
  const count = <i64>Work.count(array);
  const first = fromStart(selector.operand, count);
  const isSlice = selector.op == Op.Slice;
  const stop = min(isSlice ? fromStart(selector.stop, count) : first + 1, count);
  if (max<i64>(first, 0) >= stop) return;
  let index = max<i64>(first, 0);
  let at = elementOf(root, array, <u32>index);
  while (!Fault.any) {
    follow(rest, array, at, depth);
    index += isSlice ? selector.step : 1;
    if (index >= stop || !Work.spend(selector.step)) break;
    at = Json.skip(at, selector.step);
  }
}

/** Follows the children that pass a test; 0: all. */
function followEach(test: usize, rest: usize, container: usize, depth: u32): void {
  const end = Json.end(container);
  for (let at = Json.body(container); at < end && Work.spend(1);) {
    const value = valueAt(container, at);
    if (test == 0 || passes(PathNode.at(test), value)) follow(rest, container, at, depth);
    at = Json.end(value);
  }
}

function passes(test: PathNode, value: usize): bool {
  if (!Work.spend(1)) return false;
  const first = PathNode.at(test.child);
  if (test.op == Op.Not) return !passes(first, value);
  if (test.op == Op.Any || test.op == Op.All) {
    const decisive = test.op == Op.Any;
    for (let at = test.child; at != 0; at = PathNode.at(at).next) {
      if (passes(PathNode.at(at), value) == decisive) return decisive;
    }
    return !decisive;
  }
  if (test.op == Op.Literal) return Json.tag(Build.at(test.operand)) != Tag.False;
  const before = Match.count;
  openTests++;
  const hasSides = test.op == Op.Compare || test.op == Op.Regex;
  const holds = hasSides ? comparesAny(test, value) : addTerm(test, value, true) > before;
  openTests--;
  Match.keep(before);
  return holds;
}

/** As in Redis 8.8, a comparison holds if it does for any match of each side. */
function comparesAny(test: PathNode, current: usize): bool {
  const first = Match.count;
  const middle = addTerm(PathNode.at(test.child), current);
  const end = addTerm(PathNode.at(PathNode.at(test.child).next), current);
  for (let left = first; left < middle; left++) {
    for (let right = middle; right < end && !Fault.any; right++) {
      if (holdsFor(test, Match.at(left).value, Match.at(right).value)) return true;
    }
  }
  return false;
}

function holdsFor(test: PathNode, left: usize, right: usize): bool {
  if (test.op == Op.Compare) return (compareJson(left, right, false) & test.operand) != 0;
  if (!Work.spend(1) || (Json.kind(left) & Json.kind(right)) != Kind.String) return false;
  if (test.stop != 0) return matchesRegex(test.operand, test.stop, left);
  const first = Instruction.count;
  compileRegex(right);
  const holds = !Fault.any && matchesRegex(first, Instruction.count - first, left);
  Instruction.keep(first);
  return holds;
}

/** Adds the values of a term to the matches. Returns the number of all matches. */
function addTerm(term: PathNode, current: usize, isOneEnough: bool = false): u32 {
  const before = Match.count;
  if (term.op == Op.Literal) addMatch(Build.at(term.operand), 0, 0, 0);
  else if (term.op == Op.Current) follow(term.child, 0, current, 0);
  else if (term.operand != searchNumber) {
    follow(term.child, 0, root, 0);
    if (isOneEnough || Match.count - before <= 1) term.operand = searchNumber;
    term.found = Match.count > before ? Match.at(before).value : 0;
  } else if (term.found != 0) addMatch(term.found, 0, 0, 0);
  return Match.count;
}
