/** JSON.GET and JSON.MGET. */
import { Arg, argc, replyLost } from "../../base/frame";
import { replyArray, replyNull } from "../../protocol/reply";
import { findMatches, Match } from "../../structures/json/find";
import { Char } from "../../structures/json/input";
import { Path } from "../../structures/json/path";
import { Fault, Scratch, Work } from "../../structures/json/scratch";
import { Layout, Text } from "../../structures/json/text";
import { Json } from "../../structures/json/value";
import { Doc, NO_PATH, pathArgument, replyText } from "./common";

/** For JSON.GET, the first table has two words for each path: its argument, and where its matches end. */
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
  for (let i: u32 = 2; i < argc && !Fault.any; i++) {
    const hasNext = i + 1 < argc;
    if (hasNext && Arg.is(i, "indent")) Layout.indent = ++i;
    else if (hasNext && Arg.is(i, "newline")) Layout.newline = ++i;
    else if (hasNext && Arg.is(i, "space")) Layout.space = ++i;
    else if (!Arg.is(i, "noescape")) addPath(i, exists);
  }
  if (pathCount == 0) addPath(argc, exists);
  for (let i: u32 = 0; i < pathCount && exists && areAllOld; i++) {
    if (firstMatchOfPath(i) == firstMatchOfPath(i + 1)) Fault.set(NO_PATH);
  }
  if (!exists || Fault.any) replyNull();
  else replyText(pathCount == 1 ? writeAllMatches : writeByPath);
  Layout.indent = 0;
  Layout.newline = 0;
  Layout.space = 0;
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
