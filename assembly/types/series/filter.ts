/** Filters by labels: `l=v`, `l!=v`, `l=(a,b)`, `l!=(a,b)`, `l=` (the label is missing) and `l!=` (it is not). */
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

/** Returns whether a filter asks for a value. */
export function hasMatcher(first: u32, end: u32): bool {
  for (let index = first; index < end; index++) {
    if (isFilter(index) && !isNegated && (isList || values < valuesEnd)) return true;
  }
  return false;
}

/** Returns bits that every match has in the `Registry`. */
export function bitsOfFilters(first: u32, end: u32): u64 {
  let bits: u64 = 0;
  for (let index = first; index < end; index++) {
    isFilter(index);
    if (isNegated || isList || values == valuesEnd) continue;
    bits |= labelBits(Arg.ptr(index), labelLength, values, <u32>(valuesEnd - values));
  }
  return bits;
}

export function matchesFilters(labels: Name, first: u32, end: u32): bool {
  for (let index = first; index < end; index++) {
    isFilter(index);
    const value = findLabel(labels, Arg.ptr(index), labelLength);
    const isEqual = value == 0 ? !isList && values == valuesEnd : isAmongValues(Name.at(value));
    if (isEqual == isNegated) return false;
  }
  return true;
}

function isAmongValues(value: Name): bool {
  if (!isList) return value.is(values, <u32>(valuesEnd - values));
  for (let each = values; each < valuesEnd; ) {
    let comma = each;
    while (comma < valuesEnd && load<u8>(comma) != 44) comma++;
    if (value.is(each, <u32>(comma - each))) return true;
    each = comma + 1;
  }
  return false;
}
