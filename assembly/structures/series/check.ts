/** Checks the invariants of a time series, in the engine build that has assertions. */
import { Sample } from "./chunk";
import { HOLDS_MAX, Holds } from "./holds";
import { areLabels, bitsOfLabels } from "./names";
import { Registry } from "./registry";
import { Series } from "./series";
import { Walk } from "./walk";

export function checkSeries(ptr: usize, key: usize, keyLength: u32): bool {
  const series = Series.at(ptr);
  if (!series.key.is(key, keyLength) || !areLabels(series.labels)) return false;
  if (series.listedAt >= Registry.count || Registry.seriesAt(series.listedAt) != ptr) return false;
  if (Registry.bitsAt(series.listedAt) != bitsOfLabels(series.labels)) return false;
  if (series.holds != 0) {
    const holds = Holds.at(series.holds);
    if (holds.series != ptr || holds.count == 0 || holds.count > HOLDS_MAX) return false;
    if (Holds.at(holds.next).previous != holds.ptr) return false;
  }
  for (let index: u32 = 0; index < series.chunkCount; index++) {
    if (!series.chunkAt(index).isValid) return false;
  }
  let count: i64 = 0;
  let time: i64 = -1;
  let bits: u64 = 0;
  Walk.begin(series, 0, i64.MAX_VALUE);
  for (let at = Walk.next(); at != 0; at = Walk.next()) {
    if (Sample.at(at).time <= time) return false;
    time = Sample.at(at).time;
    bits = reinterpret<u64>(Sample.at(at).value);
    count++;
  }
  const isNewest =
    max<i64>(time, 0) == series.newest && bits == reinterpret<u64>(series.newestValue);
  return isNewest && count == series.count;
}
