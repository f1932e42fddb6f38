/**
 * Restores the source key of each compaction destination after an old RDB file has been loaded. A rule runs only while
 * its destination series refers back to the source, and files before `CHUNKS_VERSION` do not store that reference. The
 * loader fills it in once it has read all keys.
 */
import { ValueType } from "../abi";
import { Database, find } from "../keyspace/database";
import { Entry } from "../keyspace/entry";
import { keySlot } from "../protocol/crc16";
import { Name } from "../structures/series/names";
import { Registry } from "../structures/series/registry";
import { Rule } from "../structures/series/rule";
import { hasRoom, Series } from "../structures/series/series";
import { RdbReader } from "./reader";

export class SeriesSources {
  /** Whether the file that is being loaded has had a series of such a version. */
  static areMissing: bool = false;
}

/** Returns whether the loaded keys must stay in their databases until the file ends. */
export function loadLinksAtEnd(): bool {
  return SeriesSources.areMissing;
}

/** Returns false when memory is short. */
export function fillInSources(database: Database): bool {
  for (let index: u32 = 0; index < Registry.count; index++) {
    const series = Series.at(Registry.seriesAt(index));
    if (series.rules == 0 || series.source != 0) continue;
    if (seriesIn(database, series.key) != series.ptr) continue;
    for (let at = series.rules; at != 0; at = Rule.at(at).next) {
      const target = Series.at(seriesIn(database, Rule.at(at).target));
      // A destination has one source and no rules of its own.
      if (target.ptr == 0 || target.source != 0 || target.rules != 0) continue;
      if (!hasRoom(0, series.key.size)) return RdbReader.outOfMemory();
      target.setSource(series.key.copy().ptr);
    }
  }
  return true;
}

/** Returns the address of the series with this key, or 0. */
function seriesIn(database: Database, key: Name): usize {
  const e = find(database, keySlot(key.bytes, <i32>key.length), key.bytes, key.length);
  return e != 0 && Entry.type(e) == ValueType.Series ? Entry.pointer(e) : 0;
}
