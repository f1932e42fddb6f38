/**
 * Computes the digest of a time series. Samples older than the retention period are left out, because they are freed in
 * whole chunks, and chunk boundaries differ between nodes.
 */
import { SaveCursor } from "../rdb/save-cursor";
import { visibleFrom } from "../structures/series/change";
import { SAMPLE, Sample } from "../structures/series/chunk";
import { Name } from "../structures/series/names";
import { Rule } from "../structures/series/rule";
import { Series } from "../structures/series/series";
import { decoded, firstFrom } from "../structures/series/walk";
import { combine, Digest, hashBytes, hashDouble } from "./hash";

export function digestSeries(cursor: SaveCursor): bool {
  const series = Series.at(cursor.ptr);
  const from = visibleFrom(series);
  if (cursor.step++ == 0) {
    digestOptions(series);
    cursor.index = series.chunkFrom(from);
  }
  while (cursor.index < series.chunkCount) {
    const end = series.chunkAt(cursor.index++).decode(decoded);
    for (let at = firstFrom(from, end); at < end; at += SAMPLE)
      Digest.append(combine(Sample.at(at).time, hashDouble(Sample.at(at).value)));
    Digest.hashedBytes += end - decoded;
    if (Digest.endsStep()) return false;
  }
  return true;
}

function digestOptions(series: Series): void {
  Digest.append(combine(series.retention, series.policy));
  Digest.append(combine(series.ignoredTime, hashDouble(series.ignoredValue)));
  Digest.append(combine(series.newest, hashDouble(series.newestValue)));
  digestName(series.labels);
  if (series.source != 0) digestName(Name.at(series.source));
  for (let at = series.rules; at != 0; at = Rule.at(at).next) {
    const rule = Rule.at(at);
    digestName(rule.target);
    Digest.append(combine(combine(rule.aggregator, rule.length), rule.alignment));
  }
}

function digestName(name: Name): void {
  Digest.append(hashBytes(name.bytes, name.length));
}
