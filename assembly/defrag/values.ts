/** Relocates the allocations of a value of any type, for `pass.ts`, and corrects all pointers to them. */
import { Encoding, ValueType } from "../abi";
import { Relocation, relocate, relocateAt } from "../base/sparse-slabs";
import { Entry } from "../keyspace/entry";
import { Filter, Layer } from "../structures/bloom/filter";
import { ExpiringTable } from "../structures/hash/expiring-fields";
import { Shelf } from "../structures/json/document";
import { Quicklist } from "../structures/list/quicklist";
import { Holds } from "../structures/series/holds";
import { Registry } from "../structures/series/registry";
import { Rule } from "../structures/series/rule";
import { Series } from "../structures/series/series";
import { BigSortedSet } from "../structures/sorted-set/value";
import { Stream } from "../structures/stream/stream";
import { defragDict, defragList, defragSortedSet, Records } from "./collections";
import { ValueCursor } from "./cursor";
import { defragStream } from "./stream";

/** Continues with the value of an entry at the `ValueCursor`. Returns whether the value is complete. */
export function defragValue(e: usize): bool {
  const place = Entry.payload(e);
  switch (Entry.encoding(e)) {
    case Encoding.Int:
    case Encoding.Inline:
    case Encoding.InlineRaw:
      return true;
    case Encoding.Raw:
    case Encoding.Listpack:
    case Encoding.ListpackEx:
    case Encoding.IntSet:
      relocateAt(place);
      return true;
    case Encoding.HashTable:
      return defragDict(
        relocateAt(place),
        Entry.type(e) == ValueType.Hash ? Records.Fields : Records.Members,
      );
    case Encoding.HashTableEx:
      return defragExpiringTable(relocateAt(place));
    case Encoding.SkipList:
      return defragSortedSet(BigSortedSet.of(relocateAt(place)));
    case Encoding.Quicklist:
      return defragList(Quicklist.at(relocateAt(place)));
    case Encoding.Stream:
      return defragStream(Stream.at(relocateAt(place)));
    case Encoding.Json:
      Shelf.relocate(relocateAt(place));
      return true;
    case Encoding.Series:
      // A running query points to the series.
      return Series.at(Entry.pointer(e)).users > 1 || defragSeries(relocateAt(place));
    case Encoding.Bloom:
      defragFilter(relocateAt(place));
      return true;
    default:
      return unreachable();
  }
}

function defragExpiringTable(ptr: usize): bool {
  relocateAt(ptr + offsetof<ExpiringTable>("tree"));
  return defragDict(relocateAt(ptr + offsetof<ExpiringTable>("dict")), Records.Fields);
}

function defragFilter(ptr: usize): void {
  for (let link = ptr + offsetof<Filter>("first"); load<usize>(link) != 0;) {
    const layer = relocateAt(link);
    Filter.at(ptr).last = changetype<Layer>(layer);
    link = layer + offsetof<Layer>("next");
  }
}

function defragSeries(ptr: usize): bool {
  const series = Series.at(ptr);
  Registry.setSeries(series.listedAt, ptr);
  if (series.holds != 0) Holds.at(series.holds).series = ptr;
  if (ValueCursor.high == 0) defragSeriesHead(series);
  while (ValueCursor.high < <u64>series.chunkCount) {
    const index = <u32>ValueCursor.high;
    ValueCursor.high++;
    // Copies of the series point to a shared chunk.
    if (series.chunkAt(index).users == 1) relocateAt(series.chunks + (index << 2));
    else Relocation.workLeft--;
    if (ValueCursor.mustPause) return false;
  }
  return true;
}

function defragSeriesHead(series: Series): void {
  relocateAt(series.ptr + offsetof<Series>("key"));
  relocateAt(series.ptr + offsetof<Series>("labels"));
  series.source = relocate(series.source);
  series.marks = relocate(series.marks);
  series.chunks = relocate(series.chunks);
  for (let link = series.ptr + offsetof<Series>("rules"); load<usize>(link) != 0;) {
    const rule = relocateAt(link);
    relocateAt(rule + offsetof<Rule>("target"));
    link = rule + offsetof<Rule>("next");
  }
}
