/**
 * Collects the changes that JSON.MSET makes to one document, so that its bytes move once instead of once for each
 * change. A change joins the batch only if its path leads to the same place before and after the pending changes.
 */
import { hash32, hashSeed } from "../../base/hash";
import { Build } from "../../structures/json/build";
import { elementOf, memberOf } from "../../structures/json/document";
import { applyEdits, Edits, editAt, planEdits } from "../../structures/json/edit";
import { fromStart } from "../../structures/json/find";
import { Op, Path, PathNode } from "../../structures/json/path";
import { Fault, Scratch, Work } from "../../structures/json/scratch";
import {
  DOCUMENT_BYTES_MAX,
  HEADER_BYTES_MAX,
  JSON_DEPTH_MAX,
  Json,
} from "../../structures/json/value";
import { Given } from "./common";

const EDITS_MAX: u32 = 16384;
const VALUE_BYTES_MAX: u32 = 1 << 20;

/**
 * A hash table in `Scratch.tables` finds the pending edit of a place. Its cells hold the numbers of edits, counted from
 * 1 over the whole command. A cell whose edit has been applied counts as free, so the table is never cleared.
 */
let table: u32 = 0;
let cellBits: u32 = 0;
let appliedCount: u32 = 0;

export class Batch {
  /** Prepares for a command with this many changes. */
  static begin(count: u32): void {
    table = Scratch.tables.length;
    cellBits = 33 - clz(min(count, EDITS_MAX));
    appliedCount = 0;
    const cells = Scratch.tables.take(4 << cellBits);
    if (cells != 0) memory.fill(cells, 0, 4 << cellBits);
  }

  /** Notes that the current path gets the given value. Returns false if that change must be made by itself. */
  static add(document: usize): bool {
    if (!hasRoom(document)) return false;
    let parent = document;
    let depth: u32 = 1;
    for (let at = Path.first; at != 0; at = PathNode.at(at).next) {
      const segment = PathNode.at(at);
      if (!segment.isStatic || !Json.isContainer(parent)) return false;
      const selector = PathNode.at(segment.child);
      if (Json.isObject(parent) != (selector.op == Op.Name)) return false;
      const value = childOf(document, parent, selector);
      if (segment.next == 0) return setChild(parent, selector, value) && Given.fitAt(depth);
      if (value == 0 || load<u32>(cellOf(value, 0)) > appliedCount) return false;
      parent = value;
      depth++;
    }
    return false;
  }

  /** Applies the pending changes. Returns the document, which may have moved. */
  static apply(document: usize): usize {
    if (Edits.count == 0 || Fault.any) return document;
    appliedCount += Edits.count;
    return planEdits(document, true) ? applyEdits(document) : document;
  }
}

/** A replica may apply the changes one by one, so the document must stay within its limit after each of them. */
function hasRoom(document: usize): bool {
  if (Edits.count == EDITS_MAX || Build.offset > VALUE_BYTES_MAX) return false;
  const headerBytes = (Edits.count + 1) * JSON_DEPTH_MAX * HEADER_BYTES_MAX;
  return Json.size(document) + Build.offset + headerBytes < DOCUMENT_BYTES_MAX;
}

/** Returns the value that a name or an index selects, or 0. */
function childOf(document: usize, parent: usize, selector: PathNode): usize {
  if (selector.op == Op.Name) {
    const member = memberOf(document, parent, Build.at(selector.operand));
    return member == 0 ? 0 : Json.end(member);
  }
  const count = <i64>Work.count(parent);
  const index = fromStart(selector.operand, count);
  return index < 0 || index >= count ? 0 : elementOf(document, parent, <u32>index);
}

/**
 * Replaces the value, or adds a member if `value` is 0. A later change of the same place overwrites the earlier one.
 */
function setChild(parent: usize, selector: PathNode, value: usize): bool {
  const isNew = value == 0;
  if (Fault.any || (isNew && selector.op != Op.Name)) return false;
  // The given value directly follows the last name of the path, so the two form a member.
  const source = isNew ? <u32>selector.operand : Given.offset;
  const length = Given.offset + Given.length - source;
  const cell = isNew ? cellOf(parent, Build.at(source)) : cellOf(value, 0);
  if (load<u32>(cell) > appliedCount) {
    const edit = editAt(load<u32>(cell) - appliedCount - 1);
    edit.source = source;
    edit.length = length;
    return true;
  }
  if (isNew) Edits.insert(parent, Json.end(parent), source, length, 1);
  else Edits.replaceValue(parent, value, source);
  store<u32>(cell, appliedCount + Edits.count);
  return true;
}

/** Returns the cell for replacing `value`, or, if `name` is not 0, for adding that member to it. */
function cellOf(value: usize, name: usize): usize {
  const nameHash: u32 = name == 0 ? 0 : hash32(name, Json.size(name), hashSeed);
  let index = ((<u32>value + nameHash) * 0x9e3779b1) >> (32 - cellBits);
  while (true) {
    const cell = Scratch.tables.word(table, index++ & ((1 << cellBits) - 1));
    if (load<u32>(cell) <= appliedCount) return cell;
    const edit = editAt(load<u32>(cell) - appliedCount - 1);
    if (edit.addedCount == 0) {
      if (name == 0 && edit.start == value) return cell;
    } else if (name != 0 && edit.owner == value && Json.isSame(Build.at(edit.source), name))
      return cell;
    Work.spend(1);
  }
}
