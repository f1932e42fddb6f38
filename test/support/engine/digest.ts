import { SnapshotForm } from "../../../assembly/abi.ts";
import { Setting } from "../../../assembly/settings.ts";
import { DigestCollector, digestHeader } from "../../../src/replication/comparison/digest.ts";
import { takeSnapshotBytes } from "./rdb.ts";

/** Returns the digest with which nodes compare their data. `first` runs before its first step, and `between` after each. */
export function digestOf(
  engine,
  { timeMs = 0, listed = [], budget = 65_536, slots, first, between } = {},
) {
  const collector = new DigestCollector();
  engine.snapshot.begin(digestHeader(timeMs, listed), timeMs, SnapshotForm.Digest, slots);
  first?.();
  for (let more = true; more;) {
    more = engine.snapshot.next(budget);
    collector.add(takeSnapshotBytes(engine));
    if (more) between?.();
  }
  if (engine.snapshot.failed) throw new Error("the digest has failed");
  engine.snapshot.end();
  return collector.end("");
}

export const shortDigestOf = (engine, options) => Bun.hash(digestOf(engine, options).sums);

/** Sets all limits of the compact encodings. */
export function limitEncodings(engine, limit: number): void {
  for (const name of [
    "HashMaxListpackEntries",
    "HashMaxListpackValue",
    "ListMaxListpackSize",
    "SetMaxIntsetEntries",
    "ZsetMaxListpackEntries",
    "ZsetMaxListpackValue",
    "StreamNodeMaxEntries",
    "HllSparseMaxBytes",
  ])
    engine.setSetting(Setting[name], limit);
}
