import { expect } from "bun:test";
import { ClientFlag } from "../../../../assembly/abi.ts";
import { Setting } from "../../../../assembly/settings.ts";
import { Session } from "../../../support/engine/harness.ts";
import { testJournaled } from "../../../support/engine/journal-steps.ts";
import { testEngines, testReplies } from "../../../support/engine/transcript.ts";
import { infoOf, run, tsdb } from "./support.ts";

const labelsOf = (session) => infoOf(session, "k").labels.flat().join(" ");

testJournaled(
  "an option's word is a label where it cannot be an option, also in a replay",
  (session) => {
    const primary = new Session(session.instance, { flags: ClientFlag.Primary });
    for (const [commands, labels] of [
      ["TS.ADD k 1 1", "TIMESTAMP utc a b"],
      ["TS.CREATE k", "ON_DUPLICATE x TIMESTAMP 5 COMPRESSED no KEEP_LABELS y"],
      ["TS.INCRBY k 1 TIMESTAMP 5", "TIMESTAMP utc ON_DUPLICATE x"],
      ["TS.CREATE k RETENTION 5 ENCODING COMPRESSED", "RETENTION long ENCODING utf8"],
      ["TS.CREATE k; TS.ALTER k", "a b TIMESTAMP utc"],
    ]) {
      run(session, "FLUSHALL", ...`${commands} LABELS ${labels}`.split("; "));
      expect(labelsOf(session)).toBe(labels);
      const journal = Buffer.from(session.journalText(), "latin1");
      run(session, "FLUSHALL");
      expect(primary.feed(journal).raw()).toBe("");
      expect(labelsOf(session)).toBe(labels);
      session.journalText();
    }
  },
);

testEngines("what release 0.3.0 has journaled gives the data that it had", (session) => {
  const primary = new Session(session.instance, { flags: ClientFlag.Primary });
  run(session, "TS.ADD k 0 1");
  run(primary, "TS.ALTER k LABELS TIMESTAMP a,b LABELS x y z", "TS.DEL k - -");
  expect(labelsOf(session)).toBe("x y");
  expect(session.call("TS.GET", "k")).toEqual([]);
});

testReplies(
  "a label whose name would shift the other labels is refused",
  ["LABELS", "UNCOMPRESSED", "IGNORE"].map((name) => [
    `TS.CREATE k IGNORE 0 0 LABELS ${name} yes room hall`,
    tsdb("a label cannot be named LABELS, UNCOMPRESSED or IGNORE in capitals"),
  ]),
);

testEngines("the bare word COMPRESSED overrides ts-encoding", (session) => {
  session.engine.setSetting(Setting.SeriesUncompressed, 1);
  run(session, "TS.CREATE k COMPRESSED");
  expect(infoOf(session, "k").chunkType).toBe("compressed");
});
