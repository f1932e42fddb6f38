/**
 * Parses and evaluates label filters: `l=v`, `l!=v`, `l=(a,b)`, `l!=(a,b)`, `l=` (the label is absent) and `l!=` (the
 * label is present).
 */
import { Arg } from "../../base/frame";
import { findLabel, labelBits, Name } from "../../structures/series/names";

/** The filter that was split last. `values` are those between the brackets of a list. */
let labelLength: u32 = 0;
let isNegated: bool = false;
let isList: bool = false;
let values: usize = 0;
let valuesEnd: usize = 0;

export function isFilter(index: u32): bool {
  let equals: u32 = 0;
  while (equals < Arg.length(index) && Arg.byte(index, equals) != 61) equals++;
  if (equals == Arg.length(index)) return false;
  isNegated = equals > 0 && Arg.byte(index, equals - 1) == 33;
  labelLength = equals - <u32>isNegated;
  values = Arg.ptr(index) + equals + 1;
  valuesEnd = Arg.ptr(index) + Arg.length(index);
  isList = values < valuesEnd && load<u8>(values) == 40;
  if (isList && (++values > --valuesEnd || load<u8>(valuesEnd) != 41)) return false;
  return labelLength > 0;
}

/**
 * The indexes of the arguments that name labels for SELECTED_LABELS and GROUPBY. Such a name may look like a filter.
 */
let firstSelected: u32 = 0;
let endSelected: u32 = 0;
let groupLabel: u32 = 0;

export function setLabelArguments(first: u32, end: u32, group: u32): void {
  firstSelected = first;
  endSelected = end;
  groupLabel = group;
}

/** As `isFilter`, but skips the other options that may stand between the filters of a query. */
function isQueryFilter(index: u32): bool {
  return index != groupLabel && (index < firstSelected || index >= endSelected) && isFilter(index);
}

/** Returns whether a filter asks for a value. */
export function hasMatcher(first: u32, end: u32): bool {
  for (let index = first; index < end; index++) {
    if (isQueryFilter(index) && !isNegated && (isList || values < valuesEnd)) return true;
  }
  return false;
}

/** The bits of the values in list filters, with a 0 after each list. A list that does not fit rules out no series. */
const LIST_BYTES: i32 = 256 * 8;
const lists: usize = memory.data(LIST_BYTES, 16);
let listsEnd: usize = 0;

/** Returns bits that every match has in the `Registry`, and prepares `mayMatchLists`. */
export function prepareFilters(first: u32, end: u32): u64 {
  let bits: u64 = 0;
  listsEnd = lists;
  for (let index = first; index < end; index++) {
    if (!isQueryFilter(index) || isNegated) continue;
    if (isList) addList(Arg.ptr(index));
    else if (values < valuesEnd)
      bits |= labelBits(Arg.ptr(index), labelLength, values, <u32>(valuesEnd - values));
  }
  return bits;
}

function addList(label: usize): void {
  const limit = lists + LIST_BYTES;
  let cell = listsEnd;
  for (let each = values; each < valuesEnd && cell < limit; cell += 8) {
    const length = valueLength(each);
    store<u64>(cell, labelBits(label, labelLength, each, length));
    each += length + 1;
  }
  if (cell == limit) return;
  store<u64>(cell, 0);
  listsEnd = cell + 8;
}

/** Returns whether a series with these bits in the `Registry` may have a value of each list. */
export function mayMatchLists(bits: u64): bool {
  for (let cell = lists; cell < listsEnd; cell += 8) {
    while ((load<u64>(cell) & ~bits) != 0) cell += 8;
    if (load<u64>(cell) == 0) return false;
    while (load<u64>(cell) != 0) cell += 8;
  }
  return true;
}

/** Returns the length of the value that begins here in the current list. */
function valueLength(value: usize): u32 {
  let comma = value;
  while (comma < valuesEnd && load<u8>(comma) != 44) comma++;
  return <u32>(comma - value);
}

export function matchesFilters(labels: Name, first: u32, end: u32): bool {
  for (let index = first; index < end; index++) {
    if (!isQueryFilter(index)) continue;
    const value = findLabel(labels, Arg.ptr(index), labelLength);
    const isEqual = value == 0 ? !isList && values == valuesEnd : isAmongValues(Name.at(value));
    if (isEqual == isNegated) return false;
  }
  return true;
}

function isAmongValues(value: Name): bool {
  if (!isList) return value.is(values, <u32>(valuesEnd - values));
  for (let each = values; each < valuesEnd;) {
    const length = valueLength(each);
    if (value.is(each, length)) return true;
    each += length + 1;
  }
  return false;
}
