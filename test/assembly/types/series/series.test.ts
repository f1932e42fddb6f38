import { describe, expect } from "bun:test";
import { Client, ClientFlag, LoadStatus, Notify, SlotState } from "../../../../assembly/abi.ts";
import { Setting } from "../../../../assembly/settings.ts";
import { Session } from "../../../support/engine/harness.ts";
import {
  expectSteps,
  START,
  testJournaled,
  testSteps,
  verbatim,
} from "../../../support/engine/journal-steps.ts";
import { signed } from "../../../support/engine/payload.ts";
import { loadAll, snapshotOf } from "../../../support/engine/rdb.ts";
import {
  expectReplies,
  message,
  testEngines,
  testReplies,
} from "../../../support/engine/transcript.ts";
import { bitsOf, double, seriesValue, string, unsigned } from "./format.ts";
import { fill, infoOf, rows, run, trustClock, tsdb } from "./support.ts";

const HOUR = 3_600_000;
const created = (key, rest = "") =>
  `TS.CREATE ${key} RETENTION 0 ENCODING COMPRESSED CHUNK_SIZE 4096 DUPLICATE_POLICY block IGNORE 0 0${rest}`;

describe("samples", () => {
  testSteps("the journal has all options, real times, and only what was stored", [
    ["TS.ADD k * 1.5 LABELS a b", START, `${created("k", " LABELS a b")}; TS.ADD k ${START} 1.5`],
    ["TS.ADD k 5 2 LABELS a c ON_DUPLICATE max", 5, "TS.ADD k 5 2 ON_DUPLICATE max"],
    [
      "TS.MADD k 6 1 missing 1 1 k x 1 k 7 inf k 8 nan",
      [6, tsdb("the key is not a TSDB key"), tsdb("invalid timestamp"), tsdb("invalid value"), 8],
      "TS.MADD k 6 1 k 8 nan",
    ],
    ["TS.INCRBY k 2", START, `TS.INCRBY k 2 TIMESTAMP ${START}`],
    verbatim("TS.DECRBY k 0.25 TIMESTAMP 2000000", 2_000_000),
    [
      "TS.INCRBY k 1",
      tsdb(
        "timestamp must be equal to or higher than the maximum existing timestamp. The newest sample is ahead of the server's clock. If that clock is right, delete the samples that are ahead with TS.DEL key 2000000 +",
      ),
    ],
    ["TS.RANGE k - +", rows("5 2, 6 1, 8 NaN, 1000000 3.5, 2000000 3.25")],
    verbatim("TS.DEL k 6 8", 2),
    verbatim("TS.ALTER k DUPLICATE_POLICY last IGNORE 10 0.5", "OK"),
    ["TS.ADD k 2000010 3.75", 2_000_000],
    verbatim("TS.ADD k 2000010 3.8", 2_000_010),
    verbatim("TS.ADD k 2000021 3.8", 2_000_021),
    verbatim("TS.ADD k 2000022 nan", 2_000_022),
    ["TS.INCRBY k 1 TIMESTAMP 3000000", tsdb("cannot increment/decrement NaN value")],
  ]);

  testReplies("values have their shortest digits, and a sum does not overflow", [
    ["TS.CREATE k DUPLICATE_POLICY sum", "OK"],
    [
      "TS.MADD k 1 0.5 k 2 -21.37 k 3 1.5e300 k 4 100 k 5 -0 k 6 -1e-7 k 7 1e308 k 8 1e308",
      [1, 2, 3, 4, 5, 6, 7, 8],
    ],
    ["TS.RANGE k 1 6", rows("1 5E-1, 2 -21.37, 3 1.5E300, 4 100, 5 -0, 6 -1E-7")],
    ["TS.ADD k 7 1e308", tsdb("invalid value")],
    ["TS.ADD k 7 nan", { error: expect.stringContaining("Error at upsert") }],
    ["TS.RANGE k 7 8 AGGREGATION avg 100", rows("0 1E308")],
  ]);

  testReplies("wrong arguments name their cause, and create nothing", [
    ["TS.CREATE k RETENTION -1", tsdb("Couldn't parse RETENTION")],
    ["TS.CREATE k RETENTION", tsdb("Couldn't parse RETENTION")],
    [
      "TS.CREATE k CHUNK_SIZE 50",
      tsdb("CHUNK_SIZE value must be a multiple of 8 in the range [48 .. 1048576]"),
    ],
    ["TS.CREATE k ENCODING zip", tsdb("unknown ENCODING parameter")],
    ["TS.ADD k 1 1 DUPLICATE_POLICY x", tsdb("Unknown DUPLICATE_POLICY")],
    ["TS.ADD k 1 1 IGNORE 1", tsdb("Couldn't parse IGNORE")],
    ["TS.ADD k 1 1 LABELS a b,c", tsdb("Couldn't parse LABELS")],
    [`TS.CREATE k LABELS a ${"x".repeat(1 << 20)}`, tsdb("the labels are longer than 1 MB")],
    ["TS.ADD k -1 1", tsdb("invalid timestamp, must be a nonnegative integer")],
    ["TS.GET k", tsdb("the key does not exist")],
    ["SET s 1", "OK"],
    ["TS.CREATE s", tsdb("key already exists")],
    ["TS.ADD s 1 1", tsdb("the key is not a TSDB key")],
    [
      "TS.RANGE s - +",
      { error: "ERR WRONGTYPE Operation against a key holding the wrong kind of value" },
    ],
    ["TS.MADD s 1 1 s", { error: "ERR wrong number of arguments for 'ts.madd' command" }],
  ]);

  testEngines(
    "an option in capitals may follow the labels, and unknown words are ignored",
    (session) => {
      run(
        session,
        "TS.CREATE k BLOB uncompressed LABELS retention long IGNORE 5 1.5 room hall odd",
      );
      expect(infoOf(session, "k")).toMatchObject({
        retentionTime: 0,
        chunkType: "uncompressed",
        labels: [
          ["retention", "long"],
          ["room", "hall"],
        ],
        ignoreMaxTimeDiff: 5,
        ignoreMaxValDiff: "1.5",
      });
      run(session, "TS.ALTER k CHUNK_SIZE 128", "TS.ALTER k LABELS", "TS.MADD k 3 1 k 9 1");
      expect(infoOf(session, "k", "DEBUG")).toMatchObject({
        totalSamples: 2,
        firstTimestamp: 3,
        lastTimestamp: 9,
        chunkSize: 128,
        labels: [],
        keySelfName: "k",
        Chunks: [expect.arrayContaining(["startTimestamp", 3, "endTimestamp", 9, "samples", 2])],
      });
    },
  );

  testEngines(
    "ten samples take some hundred bytes, and a sensor's readings about one byte each",
    (session) => {
      fill(session, "small", 10);
      expect(session.call("MEMORY", "USAGE", "small")).toBeLessThan(350);
      fill(session, "k", 20_000);
      expect(session.call("MEMORY", "USAGE", "k", "SAMPLES", 0)).toBeLessThan(20_000);
      run(session, "TS.ALTER k RETENTION 10000", "TS.ALTER k HIDDEN FREE");
      fill(session, "k", 20_000, 20_000);
      expect(session.call("MEMORY", "USAGE", "k")).toBeLessThan(3000);
    },
  );

  testEngines(
    "writes are events, and abort a transaction that watches the destination",
    (session) => {
      session.engine.setSetting(Setting.NotifyEvents, Notify.Module | Notify.Generic);
      const watcher = new Session(session.instance);
      run(
        session,
        "TS.CREATE k",
        "TS.CREATE r",
        "TS.CREATERULE k r AGGREGATION sum 10",
        "TS.ADD k 1 1",
      );
      run(watcher, "WATCH r", "MULTI");
      run(session, "TS.INCRBY k 1 TIMESTAMP 11", "TS.ALTER k", "TS.DELETERULE k r", "TS.DEL k - +");
      expect(watcher.call("EXEC")).toBeNull();
      expect(session.events.join().replaceAll(" 0:", " ")).toBe(
        "ts.create k,ts.create r,ts.createrule:src k,ts.createrule:dest r,ts.add k,ts.add:dest r,ts.incrby k,ts.alter k," +
          "ts.deleterule:src k,ts.deleterule:dest r,ts.del k",
      );
    },
  );
});

describe("retention and clocks", () => {
  const ahead = tsdb(
    "Timestamp is far ahead of the server's clock, and would put the series' samples out of retention",
  );

  testEngines(
    "a sample from a clock far ahead is refused, unless the series has other units or a primary sends it",
    (session) => {
      const now = session.nowMs;
      run(
        session,
        `TS.ADD k * 1 RETENTION ${24 * HOUR}`,
        `TS.ADD micro ${now * 1000} 1 RETENTION 1000`,
      );
      expectReplies(session, [
        [`TS.ADD k ${now + 13 * HOUR} 2`, ahead],
        [`TS.ADD k ${now + 11 * HOUR} 2`, now + 11 * HOUR],
        ["TS.ADD short * 1 RETENTION 1800000", now],
        [`TS.ADD short ${now + HOUR} 2`, ahead],
        [`TS.ADD stale ${now - HOUR} 1 RETENTION 1000`, now - HOUR],
        [`TS.ADD stale ${now + HOUR / 2} 2`, now + HOUR / 2],
        [`TS.ADD micro ${now * 2000} 1`, now * 2000],
      ]);
      new Session(session.instance, { flags: ClientFlag.Primary }).call("TS.ADD", "k", now * 2, 3);
      expect(session.call("TS.GET", "k")).toEqual([now * 2, "3"]);
    },
  );

  testEngines(
    "one sample from the server's own wrong clock can be deleted, also after a restart",
    (session) => {
      run(
        session,
        `TS.CREATE k RETENTION ${HOUR}`,
        "TS.CREATE r",
        "TS.CREATERULE k r AGGREGATION avg 86400000",
      );
      fill(session, "k", 3000);
      run(session, "TS.ADD k * 1");
      expect(session.call("TS.ADD", "k", 3_000_001, 1)).toEqual(
        tsdb(
          "Timestamp is older than retention, because the time of this series has jumped ahead. INFO hidden-series shows how to undo that",
        ),
      );
      expect(loadAll(session.engine, snapshotOf(session.engine))).toBe(LoadStatus.Done);
      expect(session.call("TS.DEL", "k", session.nowMs, "+")).toBe(1);
      expect([infoOf(session, "k").totalSamples, infoOf(session, "r").totalSamples]).toEqual([
        3000, 0,
      ]);
    },
  );

  testJournaled(
    "with the clock, old samples are hidden, and a dead series goes with its destinations",
    (session) => {
      const { engine } = session;
      run(
        session,
        "TS.ADD dead * 1 RETENTION 100",
        "TS.ADD ever * 1",
        "TS.CREATE new RETENTION 100",
      );
      run(
        session,
        "TS.CREATE k RETENTION 100",
        "TS.CREATE r RETENTION 5000",
        "TS.CREATERULE k r AGGREGATION sum 10",
      );
      run(session, `TS.MADD k ${START - 10} 1 k ${START} 1`);
      const keysAt = (ms) => {
        session.nowMs = START + ms;
        engine.expireCycle(session.nowMs, 100);
        return session.call("KEYS", "*").sort().join(" ");
      };
      expect(keysAt(200)).toBe("dead ever k new r");
      engine.setSetting(Setting.SeriesFollowClock, 1);
      trustClock(session);
      session.journalText();
      expectSteps(session, [
        ["TS.RANGE dead - +", []],
        ["TS.GET dead", []],
        [
          `TS.ADD dead ${START + 1} 1`,
          tsdb(
            "Timestamp is older than retention, which counts back from the server's clock because ts-retention-follows-clock is on",
          ),
        ],
        [`TS.ADD new ${START + 2 * HOUR} 1`, ahead],
      ]);
      engine.setSetting(Setting.Replica, 1);
      expect(keysAt(200)).toBe("dead ever k new r");
      engine.setSetting(Setting.Replica, 0);
      expect(keysAt(200)).toBe("ever k new r");
      expect(session.journalText()).toEndWith("DEL\r\n$4\r\ndead\r\n");
      expect(keysAt(6000)).toBe("ever new");
    },
  );
});

describe("rules", () => {
  const linked = [
    "TS.CREATE k",
    "TS.CREATE r",
    "TS.ADD k 1 100",
    "TS.CREATERULE k r AGGREGATION sum 10",
    "TS.ADD k 2 1",
  ];

  testEngines(
    "a rule skips earlier samples, shows its open bucket, and forms no chain",
    (session) => {
      run(session, ...linked, "TS.CREATE x", "TS.ADD k 15 2");
      expectReplies(session, [
        ["TS.RANGE r - +", rows("0 1")],
        ["TS.REVRANGE r - + LATEST", rows("10 2, 0 1")],
        ["TS.GET r LATEST", [10, "2"]],
        ["TS.GET r", [0, "1"]],
        ["TS.CREATERULE r x AGGREGATION sum 10", tsdb("the source key already has a source rule")],
        [
          "TS.CREATERULE x k AGGREGATION sum 10",
          tsdb("the destination key already has a dst rule"),
        ],
        [
          "TS.CREATERULE x r AGGREGATION sum 10",
          tsdb("the destination key already has a src rule"),
        ],
        [
          "TS.CREATERULE x x AGGREGATION sum 10",
          tsdb("the source key and destination key should be different"),
        ],
        ["TS.CREATERULE k x AGGREGATION sum 0", tsdb("bucketDuration must be greater than zero")],
        ["TS.DELETERULE k x", tsdb("compaction rule does not exist")],
      ]);
    },
  );

  testEngines("RENAME keeps a rule, a copy has none, and deleting a key ends it", (session) => {
    run(
      session,
      ...linked,
      "RENAME k k2",
      "RENAME r r2",
      "COPY k2 copy",
      "TS.ADD k2 10 2",
      "TS.ADD copy 50 2",
    );
    expect(session.call("TS.RANGE", "r2", "-", "+")).toEqual(rows("0 1"));
    expect([infoOf(session, "k2").rules, infoOf(session, "r2").sourceKey]).toEqual([
      [["r2", 10, "SUM", 0]],
      "k2",
    ]);
    run(session, "DEL r2", "TS.CREATE r2", "TS.ADD k2 20 2");
    expect([
      infoOf(session, "k2").rules,
      infoOf(session, "copy").rules,
      session.call("TS.GET", "r2"),
    ]).toEqual([[], [], []]);
    run(session, "TS.CREATERULE k2 r2 AGGREGATION max 5", "RENAME k2 r2");
    expect(infoOf(session, "r2")).toMatchObject({ rules: [], sourceKey: null });
  });

  testEngines("both keys can be migrated in any order, and writes wait meanwhile", (session) => {
    const { engine } = session;
    run(session, ...linked);
    const [source, target] = ["k", "r"].map((key) =>
      Buffer.from(session.call("DUMP", key), "latin1"),
    );
    run(session, "DEL k r");
    expect(session.call("RESTORE", "k", 0, source)).toBe("OK");
    engine.setSetting(Setting.ClusterEnabled, 1);
    engine.slots.statesView().fill(SlotState.Owned | SlotState.Migrating);
    expect(message(session.call("TS.ADD", "k", 10, 2))).toStartWith("TRYAGAIN");
    engine.setSetting(Setting.ClusterEnabled, 0);
    session.call("RESTORE", "r", 0, target);
    session.call("RESTORE", "other", 0, source);
    run(session, "TS.ADD other 10 5", "TS.ADD k 3 1", "TS.ADD k 10 2");
    expect(session.call("TS.RANGE", "r", "-", "+")).toEqual(rows("0 2"));
  });

  testEngines(
    "a variance is stable, in a query and in a rule that a file has interrupted",
    (session) => {
      run(
        session,
        "TS.CREATE k",
        "TS.CREATE r",
        "TS.ADD k 0 5",
        "TS.CREATERULE k r AGGREGATION var.p 10",
      );
      run(session, "TS.MADD k 1 1000000000.25 k 2 1000000000.75");
      expect(session.call("TS.RANGE", "k", 1, 2, "AGGREGATION", "std.p", 10)).toEqual(
        rows("0 2.5E-1"),
      );
      expect(loadAll(session.engine, snapshotOf(session.engine))).toBe(LoadStatus.Done);
      expect(session.call("TS.GET", "r", "LATEST")).toEqual([0, "6.25E-2"]);
    },
  );

  testJournaled(
    "ts-compaction-policy creates destinations, in a cluster in the source's slot",
    (session) => {
      const { engine } = session;
      engine.setDefaultRules([[4, 60_000, 0, 0]]);
      const labels = " LABELS a b aggregation AVG time_bucket 60000";
      const rule = "TS.CREATERULE k k_AVG_60000 AGGREGATION avg 60000 0; TS.ADD k 1 1";
      expectSteps(session, [
        [
          "TS.ADD k 1 1 LABELS a b",
          1,
          `${created("k", " LABELS a b")}; ${created("k_AVG_60000", labels)}; ${rule}`,
        ],
        verbatim("DEL k", 1),
        ["TS.ADD k 1 1", 1, `${created("k")}; ${rule}`],
        ["TS.CREATE plain", "OK", created("plain")],
      ]);
      engine.setDefaultRules([[2, 10, 500, 3]]);
      engine.setSetting(Setting.ClusterEnabled, 1);
      engine.slots.statesView().fill(SlotState.Owned);
      run(session, "TS.INCRBY c 1", "TS.ADD {t}c 1 1");
      expect(infoOf(session, "{c}_MAX_10_3")).toMatchObject({ sourceKey: "c", retentionTime: 500 });
      expect(infoOf(session, "{t}c").rules).toEqual([["{t}c_MAX_10_3", 10, "MAX", 3]]);
    },
  );
});

describe("files of Redis", () => {
  const samples = (...times) => times.map((time) => [BigInt(time), bitsOf(time / 2)]);
  const rule = (aggregator, open, ...state) => [
    string("r"),
    ...[10, 0, aggregator, open].map(unsigned),
    ...state,
  ];
  const restore = (session, key, value) =>
    session.call("RESTORE", key, 0, signed(seriesValue({ key, ...value })), "REPLACE");

  testEngines("versions 7 to 9 are read, with empty and half-filled chunks", (session) => {
    for (const version of [7, 8, 9]) {
      const value = {
        version,
        policy: 0,
        labels: ["a", "12"],
        chunks: [samples(2, 4), [], samples(6)],
        sizeMin: 4096,
      };
      expect(restore(session, "k", value)).toBe("OK");
      expect(session.call("TS.MRANGE", "-", "+", "FILTER", "a=12")).toEqual([
        ["k", [], rows("2 1, 4 2, 6 3")],
      ]);
      expect(infoOf(session, "k").duplicatePolicy).toBe("block");
    }
    expect(message(restore(session, "k", { version: 10 }))).toBe("ERR Bad data format");
    expect(message(restore(session, "k", { chunks: [samples(4), samples(4)] }))).toBe(
      "ERR Bad data format",
    );
  });

  testEngines(
    "each aggregator's open bucket is read, continued, and written as it was",
    (session) => {
      const none = unsigned(0);
      const one = unsigned(1);
      const states = [
        [1, "1", double(2), double(1)],
        [8, "2", double(2), double(1)],
        [3, "6", double(3)],
        [4, "2", double(3), double(2), none],
        [5, "3", double(2)],
        [6, "1", double(1), none],
        [12, "1", double(3), double(5), unsigned(2)],
        [13, "2", double(3), unsigned(4), double(2), ...[0, 10, 2, 4, 0, 2, 0].map(unsigned)],
        [15, "3", one, double(2)],
      ];
      for (const [aggregator, result, ...state] of states) {
        const value = {
          version: aggregator > 13 ? 9 : 8,
          rules: [rule(aggregator, 0, ...state)],
          chunks: [samples(2, 4)],
        };
        restore(session, "r", { source: "k" });
        restore(session, "k", value);
        expect(session.call("DUMP", "k")).toBe(signed(seriesValue(value)).toString("latin1"));
        run(session, "TS.ADD k 6 3");
        expect([aggregator, session.call("TS.GET", "r", "LATEST")]).toEqual([
          aggregator,
          [0, result],
        ]);
      }
    },
  );

  testEngines(
    "a variance continues from the sums when Redis has dropped the bucket's samples",
    (session) => {
      restore(session, "r", { source: "k" });
      restore(session, "k", {
        rules: [rule(12, 0, double(3), double(5), unsigned(2))],
        chunks: [samples(4)],
      });
      run(session, "TS.ADD k 6 3");
      expect(session.call("TS.GET", "r", "LATEST")).toEqual([0, "1"]);
    },
  );
});

testEngines("RESP3 has doubles, maps and sets", (session) => {
  run(
    session,
    "TS.CREATE k LABELS a b",
    "TS.CREATE r",
    "TS.CREATERULE k r AGGREGATION sum 10",
    "TS.ADD k 1 0.5",
  );
  new Uint32Array(session.engine.memory.bytes.buffer)[(session.handle >> 2) + Client.Protocol] = 3;
  const reply = (command) =>
    session
      .feed(Buffer.from(`${command}\r\n`))
      .raw()
      .replace(/\$\d+\r\n/g, "")
      .replaceAll("\r\n", " ");
  expect(reply("TS.GET k")).toBe("*2 :1 ,0.5 ");
  expect(reply("TS.QUERYINDEX a=b")).toBe("~1 k ");
  expect(reply("TS.MGET SELECTED_LABELS a c FILTER a=b")).toBe("%1 k *2 %2 a b c _ *2 :1 ,0.5 ");
  expect(reply("TS.MRANGE - + AGGREGATION MIN,max 5 FILTER a=b")).toBe(
    "%1 k *3 %0 %1 aggregators *2 min max *1 *3 :0 ,0.5 ,0.5 ",
  );
  expect(reply("TS.MRANGE - + WITHLABELS FILTER a=b GROUPBY a REDUCE sum")).toBe(
    "%1 a=b *4 %1 a b %1 reducers *1 sum %1 sources *1 k *1 *2 :1 ,0.5 ",
  );
  expect(reply("TS.INFO k")).toMatch(
    /^%14 .*\+labels %1 a b \+sourceKey _ \+rules %1 r \*3 :10 \+SUM :0 /,
  );
});

describe("what a primary, a file and a replica must agree on", () => {
  const primaryOf = (session) => new Session(session.instance, { flags: ClientFlag.Primary });

  testEngines(
    "a failed sample of a primary's TS.MADD is the whole reply, so that the host notices",
    (session) => {
      run(session, "TS.CREATE k");
      expect(primaryOf(session).call("TS.MADD", "k", 1, 1, "none", 1, 1, "k", 2, 1)).toEqual(
        tsdb("the key is not a TSDB key"),
      );
    },
  );

  testJournaled(
    "a default rule journals that the old source of its destination has expired",
    (session) => {
      run(
        session,
        "TS.CREATE old",
        "TS.CREATE k_AVG_10",
        "TS.CREATERULE old k_AVG_10 AGGREGATION avg 10",
        "PEXPIRE old 1",
      );
      session.engine.setDefaultRules([[4, 10, 0, 0]]);
      session.nowMs += 2;
      session.journalText();
      expectSteps(session, [
        [
          "TS.ADD k 1 1",
          1,
          `${created("k")}; DEL old; TS.CREATERULE k k_AVG_10 AGGREGATION avg 10 0; TS.ADD k 1 1`,
        ],
        [
          `TS.ADD big 1 1 LABELS a ${"x".repeat((1 << 20) - 16)}`,
          tsdb("the labels are longer than 1 MB"),
        ],
      ]);
    },
  );
});

testEngines(
  "the clock spares a destination's history and its open bucket, and a refused sample creates nothing",
  (session) => {
    const now = session.nowMs;
    run(
      session,
      "TS.ADD k * 5",
      `TS.CREATE r RETENTION ${48 * HOUR}`,
      `TS.CREATERULE k r AGGREGATION sum ${24 * HOUR}`,
    );
    expect(message(session.call("TS.ADD", "k", now * 2, 1))).toContain("far ahead");
    session.engine.setSetting(Setting.SeriesFollowClock, 1);
    run(session, `TS.ADD k ${now + 1} 2`, "TS.ALTER k RETENTION 500");
    expect(message(session.call("TS.ADD", "old", 1, 1, "RETENTION", 9))).toContain(
      "older than retention",
    );
    session.engine.expireCycle(now + 3000, 100);
    expect(session.call("KEYS", "*").sort()).toEqual(["k", "r"]);
    run(session, "COPY k k DB 1", "COPY r r DB 1", "SELECT 1");
    expect(infoOf(session, "k").rules).toEqual([]);
  },
);

testEngines(
  "a counter has the same effect on its destination before and after a load",
  (session) => {
    const digests = [false, true].map((isLoaded) => {
      run(
        session,
        "FLUSHALL",
        "TS.CREATE k",
        "TS.CREATE r",
        "TS.CREATERULE k r AGGREGATION sum 10",
      );
      run(session, "TS.MADD k 1 1 k 11 1 r 10 99");
      if (isLoaded) loadAll(session.engine, snapshotOf(session.engine));
      run(session, "TS.INCRBY k 1 TIMESTAMP 11");
      return session.engine.debug.digest();
    });
    expect(digests[0]).toEqual(digests[1]);
  },
);

testEngines("with the clock, default rules leave no empty keys behind", (session) => {
  const { engine, nowMs } = session;
  engine.setSetting(Setting.SeriesFollowClock, 1);
  engine.setDefaultRules([
    [4, 10, 200, 0],
    [2, 10, 200, 0],
  ]);
  expect(message(session.call("TS.ADD", "ahead", nowMs + 24 * HOUR, 1))).toContain("far ahead");
  run(session, "TS.ADD a * 1 RETENTION 200", "TS.ADD b * 1 RETENTION 200");
  trustClock(session);
  expect(session.call("DBSIZE")).toBe(6);
  engine.expireCycle(nowMs + 1000, 100);
  expect(session.call("DBSIZE")).toBe(0);
});
