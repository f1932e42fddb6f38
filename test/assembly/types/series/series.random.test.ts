import { expect, test } from "bun:test";
import { ClientFlag } from "../../../../assembly/abi.ts";
import { Setting } from "../../../../assembly/settings.ts";
import {
  Session,
  sound,
  startOneEngine,
  startVerifyEngine,
} from "../../../support/engine/harness.ts";
import { entry } from "../../../support/engine/unit-module.ts";
import { effort, orSoak } from "../../../support/run/effort.ts";
import { testSeed } from "../../../support/run/seed.ts";
import { fuzzOldVersions, runFuzz } from "./fuzz.ts";
import { runModel } from "./model.ts";

const instances = [await startOneEngine(), await startVerifyEngine()];

test("late samples, deletions, rules and retention follow the model, and a replica gets the same bits", () => {
  for (let run = 0; run < effort(2, orSoak(4, 8)); run++) {
    runModel(instances[run % 2], instances[1 - (run % 2)], testSeed + run, 120);
  }
});

test("damaged payloads and parts are refused, or give a valid series", () => {
  let accepted = 0;
  for (let run = 0; run < effort(4, orSoak(10, 20)); run++)
    accepted += runFuzz(instances[run % 2], testSeed + run, 150);
  expect(accepted).toBeGreaterThan(20);
});

test("damaged files of the older versions are refused, or give a valid series", () => {
  let accepted = 0;
  for (let run = 0; run < 7; run++) accepted += fuzzOldVersions(instances[1], testSeed + run, 40);
  expect(accepted).toBeGreaterThan(10);
});

test("when any check for memory fails, the data stays what the journal says", async () => {
  const verify = await startVerifyEngine();
  const twin = await startOneEngine();
  const session = new Session(verify);
  const follower = new Session(twin, { flags: ClientFlag.Primary });
  const answer = entry(verify.build, "limitMemoryChecks");
  verify.engine.setSetting(Setting.Journal, 1);
  verify.engine.setDefaultRules([[4, 10, 0, 0]]);
  const lines = [
    "FLUSHALL; TS.ADD k 1 1 LABELS a b; TS.CREATE r; TS.CREATERULE k r AGGREGATION twa 10; TS.MADD k 15 2 k 31 3 k 2 4",
    "TS.MARK k ADD a x; TS.MARK r ADD a x; TS.MARK k ADD b y; TS.MARK k SET a longer; TS.MARK k DEL b",
    "TS.INCRBY k 1 TIMESTAMP 50; TS.ALTER r LABELS a b; RENAME k j; COPY j c; TS.DEL j 15 15; RESTORE",
    "TS.ALTER j RETENTION 1000; TS.ALTER j HIDDEN FREE; TS.ADD j 900000 1; TS.ADD j 900001 1; TS.DEL j 900000 +",
    "TS.MRANGE - + LATEST WITHLABELS FILTER a=b GROUPBY a REDUCE sum; TS.RANGE j - +; TS.DELETERULE j r",
  ];
  for (const line of lines.join("; ").split("; ")) {
    const words =
      line === "RESTORE"
        ? [line, "j", 0, Buffer.from(session.call("DUMP", "j"), "latin1"), "REPLACE"]
        : line.split(" ");
    let isRefused = true;
    for (let checks = 0; isRefused; checks++) {
      answer(checks);
      isRefused = JSON.stringify(session.call(...words)).includes("OOM");
      answer(0xffff_ffff);
      expect(follower.feed(Buffer.from(session.journalText(), "latin1")).raw()).toBe("");
      expect([line, twin.engine.debug.digest(), sound(verify)]).toEqual([
        line,
        verify.engine.debug.digest(),
        true,
      ]);
    }
  }
  expect(session.call("TS.RANGE", "j", "-", "+")).toHaveLength(4);
});
