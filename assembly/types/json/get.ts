/** JSON.GET and JSON.MGET. */
import { Arg, argc, replyLost, resp3 } from "../../base/frame";
import { replyArray, replyNull } from "../../protocol/reply";
import { findMatches, Match } from "../../structures/json/find";
import { Char } from "../../structures/json/input";
import { Path } from "../../structures/json/path";
import { Fault, Scratch, sortedTable, Work } from "../../structures/json/scratch";
import { Layout, Text } from "../../structures/json/text";
import { Json } from "../../structures/json/value";
import { compareArguments, Doc, NO_PATH, pathArgument, replyText } from "./common";
import { Format, formatArgument, NEEDS_RESP3, replyInFormat, WRONG_FORMAT } from "./format";

/**
 * For JSON.GET, the first table has two words for each path: its argument, and where its matches end. A repeated path
 * has the argument 0.
 */
let pathCount: u32 = 0;
let areAllOld: bool = false;

function argumentOfPath(index: u32): u32 {
  return load<u32>(Scratch.tables.word(0, index * 2));
}

function firstMatchOfPath(index: u32): u32 {
  return index == 0 ? 0 : load<u32>(Scratch.tables.word(0, index * 2 - 1));
}

export function jsonGet(): void {
  const exists = Doc.open(1, false);
  pathCount = 0;
  areAllOld = true;
  let format = Format.String;
  for (let i: u32 = 2; i < argc && !Fault.any; i++) {
    const hasNext = i + 1 < argc;
    if (hasNext && Arg.is(i, "indent")) Layout.indent = ++i;
    else if (hasNext && Arg.is(i, "newline")) Layout.newline = ++i;
    else if (hasNext && Arg.is(i, "space")) Layout.space = ++i;
    else if (hasNext && Arg.is(i, "format")) {
      if (!resp3 && pathCount == 0) Fault.set(NEEDS_RESP3);
      format = formatArgument(++i);
      if (format == Format.Strings) Fault.set(WRONG_FORMAT);
    } else if (!Arg.is(i, "noescape")) addPath(i, exists);
  }
  if (pathCount == 0) addPath(argc, exists);
  if (!exists || Fault.any) replyNull();
  else if (resp3 && format != Format.String) replyByPath(format);
  else replyAsText();
  Layout.indent = 0;
  Layout.newline = 0;
  Layout.space = 0;
}

function replyByPath(format: Format): void {
  replyArray(pathCount);
  for (let i: u32 = 0; i < pathCount; i++) {
    const end = firstMatchOfPath(i + 1);
    replyArray(end - firstMatchOfPath(i));
    for (let match = firstMatchOfPath(i); match < end && !Fault.any && !replyLost; match++)
      replyInFormat(Match.at(match).value, format);
  }
}

function replyAsText(): void {
  for (let i: u32 = 0; i < pathCount && areAllOld; i++) {
    if (firstMatchOfPath(i) == firstMatchOfPath(i + 1)) Fault.set(NO_PATH);
  }
  if (pathCount > 1) markRepeats();
  if (!Fault.any) replyText(pathCount == 1 ? writeAllMatches : writeByPath);
}

function compareTexts(leftPath: u32, rightPath: u32): i32 {
  return compareArguments(argumentOfPath(leftPath), argumentOfPath(rightPath));
}

function comparePaths(left: u32, right: u32): i32 {
  const order = compareTexts(left, right);
  return order != 0 ? order : <i32>(left - right);
}

function markRepeats(): void {
  const order = sortedTable(pathCount, comparePaths);
  for (let i = pathCount - 1; i > 0 && !Fault.any; i--) {
    const path = load<u32>(Scratch.tables.word(order, i));
    if (compareTexts(load<u32>(Scratch.tables.word(order, i - 1)), path) == 0)
      store<u32>(Scratch.tables.word(0, path * 2), 0);
  }
}

function addPath(argument: u32, exists: bool): void {
  if (!pathArgument(argument) || (exists && !findMatches(Doc.root))) return;
  const ptr = Scratch.tables.take(8);
  if (ptr == 0) return;
  store<u32>(ptr, argument);
  store<u32>(ptr, Match.count, 4);
  pathCount++;
  if (!Path.isOld) areAllOld = false;
}

function writeMatches(first: u32, end: u32): void {
  if (areAllOld) {
    Text.value(Match.at(first).value);
    return;
  }
  Text.open(Char.OpenBracket);
  for (let i = first; i < end && !Text.isTooLong; i++) {
    Text.item(i == first);
    Text.value(Match.at(i).value);
  }
  Text.close(Char.CloseBracket, first == end);
}

function writeAllMatches(): void {
  writeMatches(0, Match.count);
}

function writeByPath(): void {
  Text.open(Char.OpenBrace);
  for (let i: u32 = 0; i < pathCount && !Text.isTooLong; i++) {
    if (argumentOfPath(i) == 0) continue;
    Text.item(i == 0);
    Text.name(Arg.ptr(argumentOfPath(i)), Arg.length(argumentOfPath(i)));
    writeMatches(firstMatchOfPath(i), firstMatchOfPath(i + 1));
  }
  Text.close(Char.CloseBrace, false);
}

export function jsonMGet(): void {
  if (!pathArgument(argc - 1)) return;
  areAllOld = Path.isOld;
  replyArray(argc - 2);
  for (let i: u32 = 1; i < argc - 1 && !Fault.any && !replyLost; i++) {
    Match.keep(0);
    const exists = Doc.lookUp(i, false);
    if (exists) Work.allowFor(Json.size(Doc.root));
    if (exists && findMatches(Doc.root) && (Match.count > 0 || !areAllOld))
      replyText(writeAllMatches);
    else replyNull();
  }
}
