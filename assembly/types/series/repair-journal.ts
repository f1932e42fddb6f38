/**
 * Journals a repaired series and its destinations as RESTORE, because a replica of release 0.3.0 has freed the samples
 * that came back. The copies follow the command itself, so a replica that knows holds is right without them.
 */
import { Family } from "../../abi";
import { journalOn, Streams } from "../../base/frame";
import { Entry } from "../../keyspace/entry";
import { Journal } from "../../keyspace/journal";
import { currentDatabase } from "../../keyspace/keyspace";
import { writePayload } from "../../rdb/payload";
import { RdbWriter } from "../../rdb/writer";
import { Rule } from "../../structures/series/rule";
import { seriesOf } from "./common";
import { targetOf } from "./links";

/** One repair copies at most this many samples in all. */
const COPIED_SAMPLES_MAX: i64 = 500_000;

export function journalRepaired(e: usize): void {
  if (!journalOn) return;
  const source = seriesOf(e);
  let samplesLeft = COPIED_SAMPLES_MAX - journalCopy(e, COPIED_SAMPLES_MAX);
  for (let at = source.rules; at != 0; at = Rule.at(at).next) {
    const target = targetOf(currentDatabase(), source, Rule.at(at), false);
    if (target != 0) samplesLeft -= journalCopy(target, samplesLeft);
  }
}

/** Skips a series that is too large for the limit or for the memory. Returns how much of the limit it has used. */
function journalCopy(e: usize, samplesMax: i64): i64 {
  const series = seriesOf(e);
  if (series.count > samplesMax) return 0;
  const output = Streams.output;
  writePayload(e, Family.Redis);
  if (!RdbWriter.failed && Journal.reserve(output.length + series.key.length)) {
    Journal.begin(currentDatabase().index, 6);
    Journal.word("RESTORE");
    Journal.bytes(series.key.bytes, series.key.length);
    Journal.int(Entry.expires(e) ? Entry.expireAt(e) : 0);
    Journal.bytes(output.base, <u32>output.length);
    Journal.word("REPLACE");
    Journal.word("ABSTTL");
  }
  output.clear();
  return series.count;
}
