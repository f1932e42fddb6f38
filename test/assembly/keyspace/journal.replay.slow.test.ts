/** A replica journals the bytes that it receives and ends up with the same data, whatever its clock says. */
import { expect, test } from "bun:test";
import { ClientFlag, Stat } from "../../../assembly/abi.ts";
import { Setting } from "../../../assembly/settings.ts";
import { Prng } from "../../../src/base/prng.ts";
import { rowsInCategory } from "../../../src/commands/table.ts";
import { genericCommands, stringCommands } from "../../compat/differential/commands.ts";
import { followedBy } from "../../compat/differential/later/dialects.ts";
import { families } from "../../compat/differential/types.ts";
import { Values } from "../../compat/differential/values.ts";
import { limitEncodings, shortDigestOf } from "../../support/engine/digest.ts";
import { encode, Session, setVersionBack, startOneEngine } from "../../support/engine/harness.ts";
import {
  documentCommand,
  filterCommand,
  groupCommand,
  seriesCommand,
} from "../../support/engine/module-commands.ts";
import { orSoak } from "../../support/run/effort.ts";
import { chunksOf } from "../types/bloom/support.ts";

const seriesKeys = ["series0", "series1", "series2"];
const reads = new Set(rowsInCategory("read").map((row) => row.fullName.split("|")[0]));
const YEAR_MS = 365 * 86_400_000;

/** Leaves out the times at which consumers were last seen, which are access times. */
function withoutAccessTimes(reply) {
  if (!Array.isArray(reply)) return reply;
  const isAccessTime = (at) => reply[at - 1] === "seen-time" || reply[at - 1] === "active-time";
  return reply.filter((_, at) => !isAccessTime(at)).map(withoutAccessTimes);
}

/** Returns what DEBUG DIGEST does not cover: consumer groups, rules, marks and hidden samples. */
function detailsOf(session: Session) {
  return [
    withoutAccessTimes(session.call("XINFO", "STREAM", "s", "FULL", "COUNT", 0)),
    session.call("XPENDING", "s", "atoll-uplink:p", "-", "+", 1000),
    ...seriesKeys.map((key) => session.call("DUMP", key)),
  ];
}

async function startPair(skewMs: number) {
  const source = await startOneEngine(16, 1);
  const target = await startOneEngine(16, 2);
  for (const { engine } of [source, target]) engine.setSetting(Setting.Journal, 1);
  target.engine.setSetting(Setting.Replica, 1);
  const primary = new Session(source);
  const link = new Session(target, { flags: ClientFlag.Primary });
  const reader = new Session(target);
  let count = 0;
  return {
    primary,
    useCompactEncodings() {
      for (const { engine } of [source, target]) limitEncodings(engine, 128);
    },
    setVersionBack: () => [source, target].forEach(setVersionBack),
    /** Runs a command and replays its journal. Returns whether there was one. */
    run(words: readonly (string | Uint8Array)[]): boolean {
      if (reads.has(String(words[0]).toLowerCase())) this.readOnReplica(words);
      const first = () => primary.feed(encode(words)).raw();
      // A running digest sees the old value in the middle of the command, and must not disturb the command.
      if (++count % orSoak(15, 1) === 0) {
        while (source.engine.lazyFree(100_000) > 0);
        const before = shortDigestOf(source.engine);
        expect(shortDigestOf(source.engine, { first }), words.join(" ")).toBe(before);
      } else first();
      if (primary.parkedOn !== undefined) primary.skip("*-1\r\n").raw();
      const journal = primary.journalText();
      link.nowMs = primary.nowMs + skewMs;
      link.feed(Buffer.from(journal, "latin1"));
      expect(link.raw(), words.join(" ")).toBe("");
      expect(link.journalText(), words.join(" ")).toBe(journal);
      return journal !== "";
    },
    /** A read must journal nothing. `expectSameData` finds the bytes that it has changed. */
    readOnReplica(words: readonly (string | Uint8Array)[]): void {
      reader.nowMs = primary.nowMs + skewMs;
      reader.feed(encode(words)).raw();
      if (reader.parkedOn !== undefined) reader.skip("*-1\r\n").raw();
      expect(reader.journalText(), words.join(" ")).toBe("");
    },
    expectSameData(after: string): void {
      expect(target.engine.counters.stat(Stat.ClientWroteToReplica), after).toBe(0);
      reader.nowMs = primary.nowMs;
      expect(shortDigestOf(target.engine), after).toBe(shortDigestOf(source.engine));
      // Samples that are out of retention and not held are freed lazily. TS.ALTER frees them at once.
      for (const key of seriesKeys)
        if (reader.call("DUMP", key) !== primary.call("DUMP", key))
          this.run(["TS.ALTER", key, "CHUNK_SIZE", "4096"]);
      expect(detailsOf(reader), after).toEqual(detailsOf(primary));
      expect(target.engine.debug.digest(), after).toBe(source.engine.debug.digest());
    },
  };
}

/** Only a series that is far from the clock accepts a jump. */
const pastSeriesCommand = (prng: Prng, nowMs: number) => seriesCommand(prng, nowMs - 20 * YEAR_MS);

const delivery = ["XADD s 1 f v", "XGROUP CREATE s g 0", "XREADGROUP GROUP g c STREAMS s >"];

test.each([
  ["XREADGROUP", delivery],
  ["PFCOUNT", ["PFADD h a", "PFCOUNT h"]],
  ["HSETEX with a time that has passed", ["HSETEX h PXAT 1 FIELDS 1 f v"]],
  ["BITOP DIFF into a missing source", ["SET b x", "BITOP DIFF a b a"]],
  ["XSETID below a deleted entry", ["XADD s 5 f v", "XDEL s 5", "XSETID s 2"]],
  [
    "the claim of a deleted entry that was read twice",
    [...delivery, "XREADGROUP GROUP g c STREAMS s 0", "XDEL s 1", "XCLAIM s g c 0 1"],
  ],
  ["an empty history", [...delivery, "XREADGROUP GROUP g new STREAMS s 0"]],
  [
    "FLUSHALL",
    [
      "SET a 1",
      "SELECT 1",
      "SET a 1",
      "SELECT 2",
      "SET a 1",
      "SELECT 3",
      "SET a 1",
      "SELECT 1",
      "FLUSHALL",
      "SET a 1",
    ],
  ],
  [
    "the repair of a jump",
    [
      "TS.CREATE series0 RETENTION 5000",
      "TS.CREATE series1 RETENTION 9000",
      "TS.CREATERULE series0 series1 AGGREGATION avg 1000",
      ...[1000, 2000, 3000, 4000, 1e11, 1e11 + 2000].map((time) => `TS.ADD series0 ${time} 1`),
      "TS.DEL series0 9000 +",
    ],
  ],
])("%s is replayed identically by a replica whose clock is 1 s behind", async (_, commands) => {
  const pair = await startPair(-1000);
  pair.setVersionBack();
  for (const command of commands) pair.run(command.split(" "));
  pair.expectSameData("the end");
});

test("SORT with a pattern into a missing key is replayed identically in a cluster", async () => {
  const pair = await startPair(0);
  pair.primary.engine.setSetting(Setting.ClusterEnabled, 1);
  pair.primary.engine.slots.statesView().fill(1);
  for (const command of ["SADD {a}from 2 1", "SORT {a}from BY {a}* STORE {a}to"])
    expect(pair.run(command.split(" "))).toBe(true);
  pair.expectSameData("the end");
});

test.each([
  [-YEAR_MS, "7.4", 1],
  [YEAR_MS, "7.0", 2],
])(
  "every write of the command table is replayed identically %d ms later, as Redis %s",
  async (skewMs, version, seed) => {
    const pair = await startPair(skewMs);
    const { primary } = pair;
    if (version === "7.0") pair.setVersionBack();
    else pair.useCompactEncodings();
    const prng = new Prng(seed);
    const source = { prng, values: new Values(prng, false) };
    const journaled = new Set<string>();
    const run = (words) => {
      primary.nowMs += prng.below(1000);
      if (!pair.run(words)) return;
      journaled.add(words[0].toLowerCase());
      journaled.add(`${words[0]}|${words[1]}`.toLowerCase());
    };

    for (const command of [...delivery, "XACK s g 1"]) run(command.split(" "));
    run(["SET", "lock", "mine"]);
    run(["DELIFEQ", "lock", "mine"]);
    run(["BF.RESERVE", "filter", "0.01", "10"]);
    for (const [cursor, bytes] of chunksOf(primary, "filter"))
      run(["BF.LOADCHUNK", "copy", String(cursor), bytes]);
    let hasHiddenSamples = false;
    for (const make of [
      seriesCommand,
      pastSeriesCommand,
      groupCommand,
      documentCommand,
      filterCommand,
    ]) {
      for (let step = 0; step < 1000; step++) {
        const command = make(prng, primary.nowMs);
        run(command.split(" "));
        if (prng.chance(0.05))
          for (const line of ["MULTI", make(prng, primary.nowMs), command, "EXEC"])
            run(line.split(" "));
        pair.expectSameData(command);
        hasHiddenSamples ||= primary.engine.holds
          .list(primary.nowMs, 9)
          .some(({ samples }) => samples > 0);
      }
      run(["FLUSHALL"]);
    }
    expect(hasHiddenSamples).toBe(true);

    const later = followedBy("atoll").data;
    for (const family of [stringCommands, ...families]) {
      const weighted = family.flatMap((row) => Array(Math.ceil(row[0])).fill(row));
      for (let step = 0; step < 3000; step++) {
        const others = prng.chance(0.2) ? genericCommands : later;
        const [, make] = prng.pick(prng.chance(0.7) ? weighted : others);
        run(make(source));
        if (step % 200 === 199) pair.expectSameData(`step ${step}`);
      }
      run(["FLUSHALL"]);
    }
    const writes = rowsInCategory("write").filter((row) => !row.host);
    expect(writes.map((row) => row.fullName).filter((name) => !journaled.has(name))).toEqual([]);
  },
  orSoak(120_000, 900_000),
);
