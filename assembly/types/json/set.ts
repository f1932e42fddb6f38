/** JSON.SET and JSON.MSET. */

import { Arg, argc, commandId } from "../../base/frame";
import { canAllocate } from "../../base/memory";
import { Command } from "../../command-ids";
import { isReplayed } from "../../keyspace/import-mode";
import { Journal } from "../../keyspace/journal";
import { currentDatabase } from "../../keyspace/keyspace";
import { largestTable } from "../../keyspace/slot-table";
import { NO_MEMORY, replyNull, replyOk, SYNTAX } from "../../protocol/reply";
import { Build } from "../../structures/json/build";
import { jsonCopy, jsonFree, Shelf } from "../../structures/json/document";
import { applyEdits, Edits, planEdits } from "../../structures/json/edit";
import { findMatches, Match } from "../../structures/json/find";
import { Op, Path, PathNode } from "../../structures/json/path";
import { Fault, Scratch, sortedTable, Work } from "../../structures/json/scratch";
import { Json } from "../../structures/json/value";
import { Batch } from "./batch";
import { compareArguments, Doc, Given, NO_PATH, pathArgument } from "./common";

const ONLY_AT_ROOT = "ERR new objects must be created at the root";

export function jsonSet(): void {
  let mayAdd = true;
  let mayReplace = true;
  for (let i: u32 = 4; i < argc; i++) {
    if (mayAdd && Arg.is(i, "nx")) mayReplace = false;
    else if (mayReplace && Arg.is(i, "xx")) mayAdd = false;
    else if (Arg.is(i, "format") && i + 1 < argc) checkValueFormat(++i);
    else if (Arg.is(i, "fpha")) Fault.set("ERR arrays of short floats (FPHA) are not supported");
    else Fault.set(SYNTAX);
  }
  if (pathArgument(2) && Given.parse(3, 1))
    setOrAdd(mayAdd, mayReplace ? replaceMatches : keepMatches, "json.set");
}

export function checkValueFormat(argument: u32): void {
  if (Arg.is(argument, "bson")) Fault.set("ERR values in BSON are not supported");
  else if (!Arg.is(argument, "json") && !Arg.is(argument, "string")) Fault.set("ERR wrong format");
}

function keepMatches(): void {
  Match.keep(0);
}

export function replaceMatches(): void {
  for (let i: u32 = 0; i < Match.count; i++) {
    if (Given.fitAt(Match.at(i).depth)) Edits.replace(Match.at(i), Given.offset);
  }
}

/** Lets `change` edit the matches. Without any, the given value becomes a new member, or a new key. */
export function setOrAdd(mayAdd: bool, change: () => void, event: string): void {
  let isChanged = false;
  if (Doc.open(1, true)) {
    editOrAdd(Doc.root, mayAdd, change);
    isChanged = Doc.change();
  } else if (mayAdd && !Fault.any) {
    const document = newDocument();
    isChanged = document != 0;
    if (isChanged) Doc.put(document);
  }
  if (isChanged) {
    Doc.announce(event);
    Journal.verbatim(currentDatabase().index);
    replyOk();
  } else replyNull();
}

function editOrAdd(root: usize, mayAdd: bool, change: () => void): void {
  if (!findMatches(root)) return;
  if (Match.count > 0) change();
  else if (mayAdd) addMember(root);
}

function copyOrFault(value: usize): usize {
  const document = jsonCopy(value);
  if (document == 0) Fault.set(NO_MEMORY);
  return document;
}

/** The copy takes over the outlines. */
function draftOf(root: usize): usize {
  const draft = Work.move(Json.size(root)) ? copyOrFault(root) : 0;
  if (draft == 0) return 0;
  Shelf.give(draft, Shelf.of(root));
  Shelf.give(root, 0);
  return draft;
}

function newDocument(): usize {
  if (Path.first == 0) return copyOrFault(Given.value);
  Fault.set(ONLY_AT_ROOT);
  return 0;
}

/** Cuts the last segment off a path of single names and indexes. Returns its selector. Other paths are a fault. */
function cutLastSegment(): PathNode {
  let before: usize = 0;
  let segment = PathNode.at(Path.first);
  while (true) {
    if (!segment.isStatic) Fault.set("ERR wrong static path");
    if (segment.next == 0) break;
    before = changetype<usize>(segment);
    segment = PathNode.at(segment.next);
  }
  if (before == 0) Path.first = 0;
  else PathNode.at(before).next = 0;
  return PathNode.at(segment.child);
}

function addMember(root: usize): void {
  const selector = cutLastSegment();
  if (selector.op == Op.Index) {
    // JSON.MSET has its own rule for a path without a place.
    if (commandId != Command.JsonMSet) Fault.set("ERR index out of bounds");
    return;
  }
  if (!findMatches(root) || Match.count == 0) return;
  const object = Match.at(0).value;
  if (!Json.isObject(object) || !Given.fitAt(Match.at(0).depth + 1)) return;
  // The value was read right after the path, so it follows the path's last name.
  const name = <u32>selector.operand;
  assert(Json.end(Build.at(name)) == Given.value);
  Edits.insert(object, Json.end(object), name, Given.offset + Given.length - name, 1);
}

function keyOfTriple(triple: u32): u32 {
  return 1 + triple * 3;
}

function compareKeys(leftTriple: u32, rightTriple: u32): i32 {
  return compareArguments(keyOfTriple(leftTriple), keyOfTriple(rightTriple));
}

function compareTriples(left: u32, right: u32): i32 {
  const order = compareKeys(left, right);
  return order != 0 ? order : <i32>(left - right);
}

/**
 * Makes a draft of each document, with its triples in their order. The keys change only when all drafts are complete.
 * The first table holds each draft at the last triple of its key.
 */
export function jsonMSet(): void {
  if (argc % 3 != 1) Fault.set("ERR wrong number of arguments for 'json.mset' command");
  const count = argc / 3;
  const tables = Scratch.tables;
  if (Fault.any || tables.take(count << 2) == 0) return;
  memory.fill(tables.base, 0, count << 2);
  const order = sortedTable(count, compareTriples);
  Batch.begin(count);
  let draft: usize = 0;
  let keyBytes: usize = 0;
  for (let i: u32 = 0; i < count && !Fault.any; i++) {
    const triple = load<u32>(tables.word(order, i));
    draft = setInDraft(draft, keyOfTriple(triple));
    keyBytes += Arg.length(keyOfTriple(triple)) * 2 + 128;
    const isLastOfKey =
      i + 1 == count || compareKeys(triple, load<u32>(tables.word(order, i + 1))) != 0;
    if (!isLastOfKey && !Fault.any) continue;
    draft = Batch.apply(draft);
    store<usize>(tables.word(0, triple), draft);
    draft = 0;
  }
  // The drafts may have taken the memory that was checked for entries and tables.
  if (!canAllocate(keyBytes + largestTable * 2)) Fault.set(NO_MEMORY);
  for (let i: u32 = 0; i < count; i++) {
    draft = load<usize>(tables.word(0, i));
    if (Fault.any) jsonFree(draft);
    else if (draft != 0) {
      Doc.lookUp(keyOfTriple(i), true);
      Doc.put(draft);
      Doc.announce("json.mset");
    }
  }
  if (Fault.any) return;
  Journal.verbatim(currentDatabase().index);
  replyOk();
}

/**
 * Applies one triple to a draft, or adds it to the batch. `draft` is 0 at first. Returns the draft, also after a fault.
 */
function setInDraft(draft: usize, key: u32): usize {
  if (Edits.count == 0) Scratch.values.length = 0;
  Match.keep(0);
  const exists = Doc.open(key, true);
  if (!pathArgument(key + 1) || !Given.parse(key + 2, 1)) return draft;
  if (draft == 0 && (!exists || Path.first == 0)) return newDocument();
  if (draft == 0) draft = draftOf(Doc.root);
  if (Fault.any || Batch.add(draft)) return draft;
  draft = Batch.apply(draft);
  if (!Fault.any) editOrAdd(draft, true, replaceMatches);
  // Redis passes on a command of which only some paths had a place.
  if (Edits.count == 0 && !isReplayed()) Fault.set(NO_PATH);
  if (Edits.count == 0 || Fault.any) return draft;
  return planEdits(draft) ? applyEdits(draft) : draft;
}
