import { describe, expect } from "bun:test";
import { ClientFlag, Notify } from "../../../../assembly/abi.ts";
import { Gate, Setting } from "../../../../assembly/settings.ts";
import { encode, Session } from "../../../support/engine/harness.ts";
import {
  err,
  expectSteps,
  START,
  testJournaled,
  testSteps,
  verbatim,
} from "../../../support/engine/journal-steps.ts";
import { signed } from "../../../support/engine/payload.ts";
import { loadAll, snapshotOf } from "../../../support/engine/rdb.ts";
import { expectReplies, message, testEngines } from "../../../support/engine/transcript.ts";
import { bitsOf, seriesValue } from "./format.ts";
import { fill, infoOf, run, tsdb } from "./support.ts";

const LABEL = "__atoll_marks__";
const marksOf = (session, key = "k") => session.call("TS.MARKS", key);
const dump = (session) => Buffer.from(session.call("DUMP", "k"), "latin1");

describe("the commands", () => {
  testEngines("a mark aborts no transaction that watches its series", (session) => {
    const watcher = new Session(session.instance);
    run(session, "TS.CREATE k");
    run(watcher, "WATCH k", "MULTI");
    run(session, "TS.MARK k ADD a x", "TS.MARK k SET a y", "TS.MARK k DEL a");
    expect(watcher.call("EXEC")).toEqual([]);
  });

  testJournaled("only a change is journaled", (session) => {
    run(session, "TS.CREATE k");
    session.journalText();
    expectSteps(session, [
      ["TS.MARKS k", [0, 0, -1, -1, []]],
      ["TS.MARK k SET a x", 0],
      ["TS.MARK k DEL a", 0],
      verbatim("TS.MARK k ADD a x", 1),
      verbatim("TS.ADD k 0 1", 0),
      verbatim("TS.MARK k add Az09_.:- ", 1),
      ["TS.MARK k ADD a other", 0],
      [
        "TS.MARKS k",
        [
          1,
          1,
          0,
          0,
          [
            ["a", "x", -1, -1],
            ["Az09_.:-", "", -1, -1],
          ],
        ],
      ],
      verbatim("TS.ADD k 0 2 ON_DUPLICATE last", 0),
      verbatim("TS.MARK k SET a a-longer-note", 1),
      [
        "TS.MARKS k",
        [
          1,
          1,
          0,
          0,
          [
            ["a", "a-longer-note", 0, 0],
            ["Az09_.:-", "", 0, 0],
          ],
        ],
      ],
      verbatim("TS.MARK k DEL a", 1),
      verbatim("TS.DEL k - +", 1),
      ["TS.MARKS k", [1, 0, -1, -1, [["Az09_.:-", "", 0, 0]]]],
      verbatim("TS.MARK k DEL Az09_.:-", 1),
      ["TS.MARKS k", [0, 0, -1, -1, []]],
    ]);
  });

  const invalid = tsdb(
    "a mark's name must be 1 to 64 bytes long and its note at most 160, using only A-Z a-z 0-9 _ . : -",
  );
  const wrongType = err("WRONGTYPE Operation against a key holding the wrong kind of value");
  testSteps("wrong arguments name their cause", [
    ["TS.MARK k ADD a x", tsdb("the key does not exist")],
    ["TS.MARKS k", tsdb("the key does not exist")],
    verbatim("SET k 1", "OK"),
    ["TS.MARK k ADD a x", wrongType],
    ["TS.MARKS k", wrongType],
    ...["-1", "x", "1 2"].map((rest) => [`TS.MARKS k ${rest}`, err("syntax error")] as const),
    ...["ADD a", "ADD a x 5", "SET a", "SET a x 5", "DEL a x", "GET a x"].map(
      (rest) => [`TS.MARK k ${rest}`, err("syntax error")] as const,
    ),
    ...[" x", `${"n".repeat(65)} x`, `a ${"x".repeat(161)}`, "a,b x"]
      .concat([..."/;,(@[`{"].map((character) => `a ${character}`))
      .map((rest) => [`TS.MARK k ADD ${rest}`, invalid] as const),
    [`TS.CREATE j LABELS a b ${LABEL} 1`, tsdb(`the label ${LABEL} is reserved`)],
    [`TS.ADD j 1 1 LABELS ${LABEL} 1`, tsdb(`the label ${LABEL} is reserved`)],
    [`TS.ALTER k LABELS ${LABEL} 1`, tsdb(`the label ${LABEL} is reserved`)],
  ]);

  testEngines("a full server takes a mark, and nobody is notified", (session) => {
    run(session, "TS.CREATE k");
    session.engine.setSetting(Setting.NotifyEvents, Notify.Module | Notify.Generic);
    session.engine.setSetting(Setting.MaxMemory, 1);
    session.engine.setSetting(Setting.Gates, Gate.MaxMemory);
    expect(message(session.call("TS.ADD", "k", 1, 1))).toStartWith("OOM");
    expect(session.call("TS.MARK", "k", "ADD", "a", "x")).toBe(1);
    expect(session.events).toEqual([]);
  });
});

describe("what marks record", () => {
  testEngines(
    "each command that stores a sample counts a new one, and widens all intervals for a late one",
    (session) => {
      run(session, "TS.ADD k 10 1 DUPLICATE_POLICY last", "TS.ADD k 20 1", "TS.MARK k ADD a x");
      run(session, "TS.ADD k 30 1", "TS.INCRBY k 1 TIMESTAMP 40", "TS.MADD k 50 1 k 15 1");
      expect(marksOf(session)).toEqual([6, 6, 10, 50, [["a", "x", 15, 15]]]);
      run(session, "TS.MARK k ADD b y", "TS.DECRBY k 1 TIMESTAMP 50", "TS.ADD k 25 1");
      expect(message(session.call("TS.ADD", "k", 10, 2, "ON_DUPLICATE", "block"))).toContain(
        "BLOCK",
      );
      expect(marksOf(session)).toEqual([
        7,
        7,
        10,
        50,
        [
          ["a", "x", 15, 50],
          ["b", "y", 25, 50],
        ],
      ]);
    },
  );

  testEngines("a time stays the highest when its sample is deleted", (session) => {
    run(session, "TS.ADD k 10 1", "TS.MARK k ADD a x", "TS.ADD k 90 1", "TS.DEL k 90 90");
    expect(marksOf(session)).toEqual([2, 1, 10, 10, [["a", "x", -1, -1]]]);
    run(session, "TS.ADD k 20 1");
    expect(marksOf(session)).toEqual([3, 2, 10, 20, [["a", "x", 20, 20]]]);
  });

  for (const change of ["TS.DEL k 900 +", "TS.ALTER k RETENTION 0"]) {
    testEngines(`samples that ${change} uncovers are late`, (session) => {
      run(session, "TS.CREATE k RETENTION 100", "TS.MADD k 10 1 k 20 1 k 30 1 k 900 1");
      run(session, "TS.MARK k ADD a x", "TS.ALTER k RETENTION 200");
      expect(marksOf(session)).toEqual([1, 1, 900, 900, [["a", "x", -1, -1]]]);
      run(session, change);
      expect(marksOf(session)[4]).toEqual([["a", "x", 10, 30]]);
    });
  }

  testEngines("a rule writes and rewrites its destination", (session) => {
    run(session, "TS.CREATE k", "TS.CREATE r", "TS.CREATERULE k r AGGREGATION sum 10");
    run(session, "TS.MARK r ADD a x", "TS.MADD k 1 1 k 11 1 k 12 1 k 21 1 k 31 1");
    expect(marksOf(session, "r")).toEqual([3, 3, 0, 20, [["a", "x", -1, -1]]]);
    run(session, "TS.ADD k 22 1", "TS.DEL k 12 12");
    expect(marksOf(session, "r")).toEqual([3, 3, 0, 20, [["a", "x", 10, 20]]]);
  });

  testEngines("samples that retention hides are not counted", (session) => {
    run(session, "TS.CREATE k RETENTION 2500000");
    fill(session, "k", 5000);
    expect(marksOf(session)).toEqual([2501, 2501, 2_499_000, 4_999_000, []]);
    run(session, "TS.MARK k ADD a x");
    fill(session, "k", 2000, 5000);
    expect(marksOf(session)).toEqual([4501, 2501, 4_499_000, 6_999_000, [["a", "x", -1, -1]]]);
    const after = (time) => session.call("TS.MARKS", "k", time).slice(0, 4);
    expect([0, 5_000_000, "9223372036854775807"].map(after)).toEqual([
      [4501, 2501, 4_499_000, 6_999_000],
      [4501, 1999, 5_001_000, 6_999_000],
      [4501, 0, -1, -1],
    ]);
  });

  testJournaled("the first count includes samples that the clock hides", (session) => {
    const replica = new Session(session.instance, { flags: ClientFlag.Primary });
    replica.nowMs = START;
    run(session, "TS.CREATE k RETENTION 100", `TS.MADD k ${START - 150} 1 k ${START - 90} 1`);
    run(session, "COPY k i", "COPY k j");
    session.engine.setSetting(Setting.SeriesFollowClock, 1);
    session.journalText();
    expectSteps(session, [["TS.MARK k ADD a x", 1, "TS.MARK k ADD a x"]]);
    replica.call("TS.MARK", "i", "ADD", "a", "x", 1);
    replica.call("TS.MARK", "j", "ADD", "a", "x");
    expect(["k", "i", "j"].map((key) => marksOf(session, key)[0])).toEqual([2, 1, 2]);
    session.nowMs += 50;
    expect(marksOf(session).slice(0, 4)).toEqual([2, 0, -1, -1]);
  });

  testJournaled(
    "HIDDEN and SAMPLES include hidden samples, and the journal counts them",
    (session) => {
      run(session, "TS.CREATE k", "TS.MADD k 10 1 k 20 2 k 900 3", "TS.ALTER k RETENTION 100");
      session.journalText();
      expectSteps(session, [
        ["TS.MARKS k", [1, 1, 900, 900, []]],
        ["TS.MARKS k HIDDEN", [3, 3, 10, 900, []]],
        ["TS.MARKS k 10 HIDDEN", [2, 2, 20, 900, []]],
        [
          "TS.MARKS k SAMPLES - + 2",
          [
            [10, "1"],
            [20, "2"],
          ],
        ],
        ["TS.MARKS k SAMPLES 11 899 9", [[20, "2"]]],
        ["TS.MARK k ADD a x", 1, "TS.MARK k ADD a x 3"],
      ]);
      for (const rest of ["- + 0", "- + 16385", "x + 1", "- +"])
        expect(Bun.inspect(session.call(...`TS.MARKS k SAMPLES ${rest}`.split(" ")))).toContain(
          "syntax",
        );
      run(session, "TS.ALTER k HIDDEN FREE");
      expect(session.call("TS.MARKS", "k", "SAMPLES", "-", "+", 9)).toEqual([[900, "3"]]);
    },
  );
});

describe("marks are data", () => {
  const marked = [
    "TS.ADD k 10 1 LABELS a b",
    "TS.MARK k ADD a x",
    "TS.MADD k 90 1 k 5 1 k 7 1",
    "TS.MARK k ADD b ",
    "TS.DEL k 90 90",
  ];
  const expected = [
    4,
    3,
    5,
    10,
    [
      ["a", "x", 5, 7],
      ["b", "", -1, -1],
    ],
  ];
  const samples = (...times) => times.map((time) => [BigInt(time), bitsOf(1)]);
  const restore = (session, labels, chunks = [samples(5, 7, 10)]) =>
    session.call("RESTORE", "k", 0, signed(seriesValue({ labels, chunks })), "REPLACE");

  testEngines("a file has them as a label, which no client sees", (session) => {
    run(session, ...marked);
    expect(dump(session).toString("latin1")).toContain("90/4/a/x/5/7/b//-1/-1/");
    const digest = session.engine.debug.digest();
    run(session, "FLUSHALL");
    expect(restore(session, [LABEL, "90/4/a/x/5/7/b//-1/-1/", "a", "b"])).toBe("OK");
    loadAll(session.engine, snapshotOf(session.engine));
    expect([marksOf(session), session.engine.debug.digest()]).toEqual([expected, digest]);
    expect(infoOf(session, "k").labels).toEqual([["a", "b"]]);
  });

  testEngines("RENAME, MOVE and TS.ALTER keep them, and COPY drops them", (session) => {
    run(session, ...marked, "RENAME k j", "MOVE j 1", "SELECT 1", "TS.ALTER j LABELS", "COPY j c");
    expect([marksOf(session, "j"), marksOf(session, "c")]).toEqual([expected, [3, 3, 5, 10, []]]);
  });

  testEngines("the digest and the memory of a key include them", (session) => {
    run(session, "TS.ADD k 1 1 DUPLICATE_POLICY max");
    const bytes = session.call("MEMORY", "USAGE", "k");
    const changes = [
      "PING",
      "TS.MARK k ADD a x",
      "TS.ADD k 1 1",
      `TS.MARK k SET a ${"x".repeat(160)}`,
    ];
    const digests = changes.map((change) => {
      run(session, change);
      return String(session.engine.debug.digest());
    });
    expect(new Set(digests).size).toBe(changes.length);
    expect(session.call("MEMORY", "USAGE", "k")).toBeGreaterThan(bytes + 160);
  });

  testEngines("the most and longest marks return beside 1 MB of labels", (session) => {
    const time = "9223372036854775807";
    run(session, `TS.ADD k ${time} 1 LABELS a ${"x".repeat((1 << 20) - 9)}`);
    for (let at = 0; at < 64; at++)
      run(session, `TS.MARK k ADD ${`${at}`.padEnd(64, "n")} ${"x".repeat(160)}`);
    expectReplies(session, [
      ["TS.MARK k ADD more x", tsdb("a series can have at most 64 marks")],
      [`TS.MARK k ADD ${"0".padEnd(64, "n")} x`, 0],
    ]);
    run(session, `TS.INCRBY k 1 TIMESTAMP ${time}`);
    const digest = session.engine.debug.digest();
    expect(session.call("RESTORE", "k", 0, dump(session), "REPLACE")).toBe("OK");
    expect(session.engine.debug.digest()).toEqual(digest);
    expect(marksOf(session)[4]).toHaveLength(64);
  });

  testEngines("a malformed label is dropped", (session) => {
    const whole = "90/2/a/x/5/7/";
    const tooMany = Array.from({ length: 65 }, (_, at) => `${at}//-1/-1/`).join("");
    const texts = [
      ...Array.from(whole, (_, length) => whole.slice(0, length)),
      ...["-2/2/a/x/5/7/", "90/-1/a/x/5/7/", "90/2//x/5/7/", "90/2/a/,/5/7/", "90/2/a/x/7/5/"],
      ...["90/2/a/x/-1/7/", `${whole}a/y/5/7/`, `${whole}b`, `90/2/${tooMany}`],
    ];
    for (const text of texts) {
      expect(restore(session, [LABEL, text, "a", LABEL])).toBe("OK");
      expect([text, marksOf(session)[4]]).toEqual([text, []]);
      expect(infoOf(session, "k").labels).toEqual([["a", LABEL]]);
    }
  });

  testEngines("samples that Redis has appended are counted", (session) => {
    restore(session, [LABEL, "5/1/a/x/-1/-1/"]);
    run(session, "TS.ADD k 8 1");
    expect(marksOf(session)).toEqual([4, 4, 5, 10, [["a", "x", 8, 8]]]);
  });

  testEngines("a write during a long query keeps them", (session) => {
    fill(session, "k", 120_000);
    run(session, "TS.MARK k ADD a x");
    for (const change of ["TS.ADD k 5 1", "TS.MARK k SET a y"]) {
      const reader = new Session(session.instance);
      reader.stopsAtSlices = true;
      reader.feed(encode("TS.RANGE k - + AGGREGATION twa 7000000".split(" ")));
      expect(reader.parkedOn).toBeDefined();
      run(session, change);
      while (reader.parkedOn !== undefined) reader.resume();
      reader.free();
    }
    expect(marksOf(session)[4]).toEqual([["a", "y", 5, 5]]);
  });
});
