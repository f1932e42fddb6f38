/**
 * Compiles a path into nodes in `Scratch.path`. Its names and literals go to `Scratch.values`.
 *
 *   path      "$" segments | [name | "*"] segments | "."               the last two are old paths
 *   segment   ("." | "..") (name | "*") | ["." | ".."] "[" selector { "," selector } "]"
 *   selector  string | "*" | index | [index] ":" [index] [":" [step]] | "?" any
 *   any       all { "||" all }          all    test { "&&" test }
 *   test      "!" test | "(" any ")" | term [operator term]
 *   term      ("@" | "$") segments | scalar
 */

import { Build } from "./build";
import { Order } from "./compare";
import { Char, Input, placeIn } from "./input";
import { parseScalar, parseString } from "./parse";
import { compileRegex } from "./regex";
import { Instruction } from "./regex-run";
import { Fault, Scratch } from "./scratch";
import { Json, Kind } from "./value";

const PATH_BYTES_MAX: u32 = 64 << 10;
/**
 * Bounds the recursion. A filter counts more than a parenthesis, because each may descend through the whole document.
 */
const NESTING_MAX: u32 = 64;
const NESTING_OF_FILTER: u32 = 8;
/** Stands for all indexes beyond any array. */
const FAR: i32 = 1 << 27;
const NO_FUNCTIONS = "ERR functions and arithmetic in paths are not supported";

export enum Op {
  // Segments, whose children are selectors.
  Children,
  Descendants,
  // Selectors.
  Name,
  Every,
  Index,
  Slice,
  Filter,
  // Tests.
  Any,
  All,
  Not,
  Compare,
  /** `operand` and `stop` are the first instruction and their number; 0 for a pattern from the document. */
  Regex,
  // Terms. The children of the first two are segments.
  Root,
  Current,
  Literal,
}

@unmanaged
export class PathNode {
  op: Op;
  child: usize;
  next: usize;
  /** The offset of a name or literal, an index, the start of a slice, or the `Order` bits of an operator. */
  operand: i32;
  stop: i32;
  step: i32;
  /** The only value of a term with `$`, or 0, in the search whose number is in `operand`. */
  found: usize;

  @inline static at(ptr: usize): PathNode {
    return changetype<PathNode>(ptr);
  }

  /** Whether this segment selects one child, by its name or its index. */
  get isStatic(): bool {
    const selector = PathNode.at(this.child);
    if (this.op != Op.Children || selector.next != 0) return false;
    return selector.op == Op.Name || selector.op == Op.Index;
  }
}

/** The path that was compiled last. */
export class Path {
  /** The first segment; 0 for the root. */
  static first: usize = 0;
  static isOld: bool = false;
}

let nesting: u32 = 0;

/** Returns false after a fault. */
export function compilePath(ptr: usize, length: u32): bool {
  if (length > PATH_BYTES_MAX) return Fault.set("ERR a path is limited to 64 KB");
  // Nodes must not move. Each has a byte of its own, but for the first segment of an old path and the node at a fault.
  Scratch.path.length = 0;
  Instruction.keep(0);
  if (!Scratch.path.reserve((length + 4) * <u32>offsetof<PathNode>())) return false;
  Input.begin(ptr, length);
  nesting = 0;
  Path.isOld = !(Input.take(Char.Dollar) && (length == 1 || isBeforeSegment()));
  if (Path.isOld) Input.at = ptr;
  if (length == 1 && Input.take(Char.Dot)) Path.first = 0;
  else if (Path.isOld && !isAtSegment()) {
    Path.first = newNode(Op.Children, parseBareSelector());
    PathNode.at(Path.first).next = parseSegments();
  } else Path.first = parseSegments();
  expect(Input.peek() == Char.End);
  return !Fault.any;
}

function newNode(op: Op, child: usize, operand: i32 = 0): usize {
  assert(Scratch.path.length + offsetof<PathNode>() <= Scratch.path.capacity);
  const ptr = Scratch.path.take(<u32>offsetof<PathNode>());
  const node = PathNode.at(ptr);
  node.op = op;
  node.child = child;
  node.next = 0;
  node.operand = operand;
  return ptr;
}

function append(last: usize, next: usize): usize {
  PathNode.at(last).next = next;
  return next;
}

function expect(isMet: bool): void {
  if (!isMet) Input.fail(placeIn("(+-*/%", Input.next) < 0 ? "ERR invalid path" : NO_FUNCTIONS);
}

function isAtQuote(): bool {
  return Input.next == Char.Quote || Input.next == Char.Apostrophe;
}

function isAtSegment(): bool {
  return !Fault.any && (Input.next == Char.Dot || Input.next == Char.OpenBracket);
}

function isBeforeSegment(): bool {
  Input.peek();
  return isAtSegment();
}

function parseSegments(): usize {
  if (!isBeforeSegment()) return 0;
  const first = parseSegment();
  for (let last = first; isBeforeSegment();) last = append(last, parseSegment());
  return first;
}

function parseSegment(): usize {
  const op = Input.take(Char.Dot) && Input.take(Char.Dot) ? Op.Descendants : Op.Children;
  if (!Input.take(Char.OpenBracket)) return newNode(op, parseBareSelector());
  const first = parseSelector();
  for (let last = first; !Fault.any && Input.takeMark(Char.Comma);)
    last = append(last, parseSelector());
  expect(Input.take(Char.CloseBracket));
  return newNode(op, first);
}

function skipName(): void {
  while (true) {
    const byte = Input.next;
    if (<u32>((byte | 32) - 0x61) < 26 || Input.isAtDigit) Input.at++;
    else if (byte <= Char.Space || placeIn(".[]()<>=!&|,'\"*?", byte) >= 0) return;
    else if (!Input.takeCharacter(Input.end)) return;
  }
}

function parseBareSelector(): usize {
  if (Input.take(Char.Star)) return newNode(Op.Every, 0);
  const start = Input.at;
  const node = newNode(Op.Name, 0, Build.offset);
  skipName();
  expect(Input.at > start);
  Build.string(start, <u32>(Input.at - start));
  return node;
}

function parseSelector(): usize {
  if (Input.takeMark(Char.Star)) return newNode(Op.Every, 0);
  if (Input.take(Char.Question))
    return newNode(Op.Filter, parseNested(NESTING_OF_FILTER, parseAny));
  if (isAtQuote()) {
    const name = newNode(Op.Name, 0, Build.offset);
    parseString(true);
    return name;
  }
  const start = Input.at;
  const node = PathNode.at(newNode(Op.Index, 0, parseIndex(0)));
  if (Input.takeMark(Char.Colon)) {
    node.op = Op.Slice;
    node.stop = parseIndex(FAR);
    node.step = Input.takeMark(Char.Colon) ? parseIndex(1) : 1;
    if (node.step < 1) Input.fail("ERR invalid path: the step of a slice must be above 0");
  } else expect(Input.at > start);
  return changetype<usize>(node);
}

function parseIndex(absent: i32): i32 {
  const isNegative = Input.takeMark(Char.Minus);
  if (!isNegative && !Input.isAtDigit) return absent;
  expect(Input.isAtDigit);
  let index = 0;
  for (; Input.isAtDigit; Input.at++) index = min(index * 10 + Input.next - Char.Zero, FAR);
  return isNegative ? -index : index;
}

function parseNested(weight: u32, parse: () => usize): usize {
  nesting += weight;
  if (nesting > NESTING_MAX) Input.fail("ERR invalid path: it is nested too deeply");
  const node: usize = Fault.any ? 0 : parse();
  nesting -= weight;
  return node;
}

function parseList(op: Op, separator: string, parse: () => usize): usize {
  const first = parse();
  let last = first;
  while (!Fault.any && Input.peek() != Char.End && Input.takeWord(separator))
    last = append(last, parse());
  return last == first ? first : newNode(op, first);
}

function parseAny(): usize {
  return parseList(Op.Any, "||", parseAll);
}

function parseAll(): usize {
  return parseList(Op.All, "&&", parseTest);
}

function parseTest(): usize {
  if (Input.takeMark(Char.Bang)) return newNode(Op.Not, parseNested(1, parseTest));
  if (Input.take(Char.OpenParenthesis)) {
    const inner = parseNested(1, parseAny);
    expect(Input.takeMark(Char.CloseParenthesis));
    return inner;
  }
  const left = parseTerm();
  Input.peek();
  if (Input.takeWord("=~")) return parseRegex(left);
  const orders = parseOperator();
  if (orders == 0 || Fault.any) return left;
  append(left, parseTerm());
  const comparison = newNode(Op.Compare, left, abs(orders));
  return orders < 0 ? newNode(Op.Not, comparison) : comparison;
}

function parseRegex(left: usize): usize {
  if (Fault.any) return left;
  const right = PathNode.at(append(left, parseTerm()));
  const node = newNode(Op.Regex, left, Instruction.count);
  if (!Fault.any && right.op == Op.Literal && Json.kind(Build.at(right.operand)) == Kind.String)
    compileRegex(Build.at(right.operand));
  PathNode.at(node).stop = Instruction.count - PathNode.at(node).operand;
  return node;
}

/** Returns the bits of `Order`; below 0 for their negation, and 0 without an operator. */
function parseOperator(): i32 {
  if (Input.takeWord("==")) return Order.Equal;
  if (Input.takeWord("!=")) return -Order.Equal;
  if (Input.takeWord("<=")) return Order.Less | Order.Equal;
  if (Input.takeWord(">=")) return Order.Greater | Order.Equal;
  if (Input.takeWord("<")) return Order.Less;
  if (Input.takeWord(">")) return Order.Greater;
  return 0;
}

function parseTerm(): usize {
  if (Input.takeMark(Char.At)) return newNode(Op.Current, parseSegments());
  if (Input.take(Char.Dollar)) return newNode(Op.Root, parseSegments());
  const node = newNode(Op.Literal, 0, Build.offset);
  const start = Input.at;
  skipName();
  const isCall = Input.next == Char.OpenParenthesis;
  Input.at = start;
  if (isAtQuote()) parseString(true);
  else parseScalar(isCall ? NO_FUNCTIONS : "ERR invalid path");
  return node;
}
