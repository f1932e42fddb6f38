/**
 * Reads a value with many elements. `beginValue` reads its beginning (a count, or a whole listpack). Then
 * `continueValue` reads one element at a time, so that a value can be read before all of it has arrived. Both return
 * false when they fail, with the reason in `RdbReader.status`. A failed call has changed only the reader.
 */

import { LoadStatus, ValueType } from "../abi";
import { freeSomeOf, valueCount } from "../keyspace/value";
import { continueBloom } from "./bloom";
import { RdbType } from "./format";
import { beginList, continueList } from "./list";
import { beginModuleValue } from "./module-value";
import { beginHash, continueHash } from "./read-hash";
import { beginStream, continueStream } from "./read-stream";
import { Loading } from "./read-value-state";
import { RdbReader } from "./reader";
import { continueSeries } from "./series";
import { beginSet, continueSet } from "./set";
import { beginSkipped, canSkip, continueSkipped } from "./skip";
import { beginSortedSet, continueSortedSet } from "./sorted-set";

/** Returns the `ValueType` of an RDB type; -1: Atoll does not have this type. */
export function valueTypeOf(rdbType: u32): i32 {
  switch (rdbType) {
    case RdbType.String:
      return ValueType.String;
    case RdbType.List:
    case RdbType.ListZiplist:
    case RdbType.ListQuicklist:
    case RdbType.ListQuicklist2:
      return ValueType.List;
    case RdbType.Set:
    case RdbType.SetIntset:
    case RdbType.SetListpack:
      return ValueType.Set;
    case RdbType.ZSet:
    case RdbType.ZSet2:
    case RdbType.ZSetZiplist:
    case RdbType.ZSetListpack:
      return ValueType.SortedSet;
    case RdbType.Hash:
    case RdbType.HashZipmap:
    case RdbType.HashZiplist:
    case RdbType.HashListpack:
    case RdbType.HashMetadataPreGa:
    case RdbType.HashListpackExPreGa:
    case RdbType.HashMetadata:
    case RdbType.HashListpackEx:
    case RdbType.HashTemplateListpack:
    case RdbType.HashTemplateArray:
    case RdbType.ValkeyHash:
      return ValueType.Hash;
    case RdbType.StreamListpacks:
    case RdbType.StreamListpacks2:
    case RdbType.StreamListpacks3:
    case RdbType.StreamListpacks4:
    case RdbType.StreamListpacks5:
      return ValueType.Stream;
    case RdbType.Module2:
      return ValueType.Json;
    default:
      return -1;
  }
}

export function beginValue(rdbType: u32): bool {
  Loading.ptr = 0;
  Loading.left = 0;
  Loading.rdbType = rdbType;
  Loading.type = <u32>valueTypeOf(rdbType);
  switch (Loading.type) {
    case ValueType.List:
      return beginList(rdbType);
    case ValueType.Set:
      return beginSet(rdbType);
    case ValueType.SortedSet:
      return beginSortedSet(rdbType);
    case ValueType.Hash:
      return beginHash(rdbType);
    case ValueType.Stream:
      return beginStream(rdbType);
    case ValueType.Json:
    case ValueType.Series:
    case ValueType.Bloom:
      return beginModuleValue();
    default:
      if (canSkip(rdbType)) return beginSkipped(rdbType);
      return RdbReader.refuse(LoadStatus.UnknownType);
  }
}

export function continueValue(): bool {
  switch (Loading.type) {
    case ValueType.List:
      return continueList();
    case ValueType.Set:
      return continueSet();
    case ValueType.SortedSet:
      return continueSortedSet();
    case ValueType.Hash:
      return continueHash();
    case ValueType.Stream:
      return continueStream();
    case ValueType.Json:
      return continueSkipped();
    case ValueType.Series:
      return continueSeries();
    case ValueType.Bloom:
      return continueBloom();
    default:
      return continueSkipped();
  }
}

/** Returns whether the value has no elements. A load skips such keys, and RESTORE refuses them. */
export function loadedEmpty(): bool {
  if (Loading.ptr == 0) return true;
  // A stream without entries is valid.
  return (
    Loading.type != <u32>ValueType.Stream &&
    valueCount(Loading.type, Loading.encoding, Loading.ptr) == 0
  );
}

/** Frees a value that was not read completely. */
export function dropLoading(): void {
  if (Loading.ptr != 0) freeSomeOf(Loading.type, Loading.encoding, Loading.ptr, u32.MAX_VALUE);
  Loading.ptr = 0;
  Loading.left = 0;
}
