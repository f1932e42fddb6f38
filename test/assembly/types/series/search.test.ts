import { describe, expect } from "bun:test";
import { SnapshotForm } from "../../../../assembly/abi.ts";
import { Setting } from "../../../../assembly/settings.ts";
import { encode, Session } from "../../../support/engine/harness.ts";
import { NOW, takeSnapshotBytes } from "../../../support/engine/rdb.ts";
import { expectReplies, message, testEngines } from "../../../support/engine/transcript.ts";
import { fill, rows, run, tsdb } from "./support.ts";

const sensors = [
  "TS.ADD c 1 5 LABELS kind t room yard",
  "TS.ADD b 1 2 LABELS kind t room hall",
  "TS.ADD a 1 1 LABELS kind t room hall floor 2",
  "TS.CREATE d LABELS kind h",
  "TS.MADD a 12 3 b 12 nan b 25 7",
];

describe("ranges", () => {
  testEngines("filters, alignments and the times of buckets", (session) => {
    run(session, "TS.CREATE k", "TS.MADD k 3 1 k 8 2 k 14 4 k 41 8");
    expectReplies(session, [
      ["TS.RANGE k - + FILTER_BY_TS 41 3 9 COUNT 5", rows("3 1, 41 8")],
      ["TS.RANGE k - + FILTER_BY_TS 14 8 AGGREGATION sum 100", rows("0 6")],
      ["TS.RANGE k 3 + ALIGN start AGGREGATION sum,count 10", rows("3 3 2, 13 4 1, 33 8 1")],
      ["TS.RANGE k - 14 ALIGN + AGGREGATION sum 10 BUCKETTIMESTAMP end", rows("4 1, 14 2, 24 4")],
      [
        "TS.RANGE k 10 + AGGREGATION max,last,sum 10 BUCKETTIMESTAMP ~ EMPTY",
        rows("15 4 4 4, 25 NaN 4 0, 35 NaN 4 0, 45 8 8 8"),
      ],
      ["TS.RANGE k 9 3", []],
      ["TS.RANGE k - + AGGREGATION count 9223372036854775807", rows("0 4")],
      ["TS.RANGE k x +", tsdb("wrong fromTimestamp")],
      ["TS.REVRANGE k + -", tsdb("wrong fromTimestamp")],
      ["TS.MREVRANGE 9 - FILTER a=b", tsdb("wrong toTimestamp")],
      ["TS.DEL k + -", tsdb("wrong fromTimestamp")],
      ["TS.DEL k 9 -", tsdb("wrong toTimestamp")],
      ["TS.RANGE k - + AGGREGATION avg 1m", tsdb("Couldn't parse AGGREGATION")],
      ["TS.CREATERULE k r AGGREGATION avg 1m", tsdb("Couldn't parse AGGREGATION")],
      ["TS.RANGE k - + AGGREGATION avg -1", tsdb("bucketDuration must be greater than zero")],
      ["TS.RANGE k - + COUNT", tsdb("COUNT argument is missing")],
      ["TS.RANGE k - + COUNT -1", tsdb("Invalid COUNT value")],
      ["TS.RANGE k - + COUNT 0", tsdb("Invalid COUNT value")],
      ["TS.RANGE k - + AGGREGATION sum, 1", tsdb("Unknown aggregation type")],
      ["TS.RANGE k - + ALIGN 5", tsdb("ALIGN parameter can only be used with AGGREGATION")],
      [
        "TS.RANGE k - + ALIGN - AGGREGATION sum 5",
        tsdb("start alignment can only be used with explicit start timestamp"),
      ],
      [
        `TS.RANGE k - + FILTER_BY_TS${" 1".repeat(129)}`,
        tsdb("FILTER_BY_TS takes at most 128 timestamps"),
      ],
    ]);
  });
});

describe("searches by labels", () => {
  testEngines("each kind of filter", (session) => {
    run(session, ...sensors);
    expectReplies(session, [
      ["TS.QUERYINDEX kind=t", ["a", "b", "c"]],
      ["TS.QUERYINDEX kind=(h,t) room!=hall", ["c", "d"]],
      ["TS.QUERYINDEX kind=(h,t) room!=(hall,yard)", ["d"]],
      ["TS.QUERYINDEX kind=t floor=", ["b", "c"]],
      ["TS.QUERYINDEX kind=t floor!=", ["a"]],
      ["TS.QUERYINDEX kind=(t,h) room=(x,,yard)", ["c"]],
      ["TS.QUERYINDEX kind=()", []],
      ...[253, 254, 255, 256].map((count) => [
        `TS.QUERYINDEX kind=(${"x,".repeat(count)}t) room=(yard)`,
        ["c"],
      ]),
      ["TS.QUERYINDEX kind=x", []],
      ["TS.QUERYINDEX kind!=t", tsdb("please provide at least one matcher")],
      ["TS.QUERYINDEX kind=(t", tsdb("failed parsing labels")],
      ["TS.MGET WITHLABELS kind=t", tsdb("missing FILTER argument")],
    ]);
  });

  testEngines(
    "labels, samples and groups, also with the stray number that Grafana sends",
    (session) => {
      run(session, ...sensors);
      const hall = [
        ["room", "hall"],
        ["__reducer__", "sum"],
        ["__source__", "a,b"],
      ];
      expectReplies(session, [
        [
          "TS.MGET SELECTED_LABELS floor FILTER kind=(t,h) room!=hall",
          [
            ["c", [["floor", null]], [1, "5"]],
            ["d", [["floor", null]], []],
          ],
        ],
        [
          "TS.MRANGE 2 20 5000 WITHLABELS FILTER room=yard",
          [
            [
              "c",
              [
                ["kind", "t"],
                ["room", "yard"],
              ],
              [],
            ],
          ],
        ],
        [
          "TS.MREVRANGE - + COUNT 1 FILTER room=hall",
          [
            ["a", [], rows("12 3")],
            ["b", [], rows("25 7")],
          ],
        ],
        [
          "TS.MRANGE - + WITHLABELS FILTER room=hall GROUPBY room REDUCE sum",
          [["room=hall", hall, rows("1 3, 12 3, 25 7")]],
        ],
        [
          "TS.MREVRANGE - + COUNT 2 AGGREGATION max 10 SELECTED_LABELS kind __source__ FILTER kind=(t,h) GROUPBY room REDUCE count",
          [
            [
              "room=hall",
              [
                ["kind", null],
                ["__source__", "a,b"],
              ],
              rows("20 1, 10 1"),
            ],
            [
              "room=yard",
              [
                ["kind", null],
                ["__source__", "c"],
              ],
              rows("0 1"),
            ],
          ],
        ],
        ["TS.MRANGE - + FILTER kind=t GROUPBY room REDUCE twa", tsdb("Invalid reducer type")],
      ]);
    },
  );

  testEngines("a search finds the keys that the client's database has now", (session) => {
    run(
      session,
      ...sensors,
      "RENAME a z",
      "COPY b y",
      "MOVE c 1",
      "PEXPIRE b 1",
      "TS.ALTER d LABELS kind t",
    );
    session.nowMs += 2;
    expectReplies(session, [
      ["TS.QUERYINDEX kind=t", ["d", "y", "z"]],
      ["SET y 1", "OK"],
      ["SWAPDB 0 1", "OK"],
      ["TS.QUERYINDEX kind=t", ["c"]],
      ["FLUSHDB ASYNC", "OK"],
      ["TS.QUERYINDEX kind=t", []],
      ["SELECT 1", "OK"],
      ["TS.QUERYINDEX kind=t", ["d", "z"]],
    ]);
  });
});

describe("long queries", () => {
  /** Lets `between` run after each slice. Returns the reply. */
  function sliced(session, command, between) {
    const reader = new Session(session.instance);
    reader.stopsAtSlices = true;
    for (reader.feed(encode(command.split(" "))); reader.parkedOn !== undefined; reader.resume())
      between();
    expect(reader.slices, command).toBeGreaterThan(1);
    const [reply] = reader.replies();
    reader.free();
    return reply;
  }

  testEngines(
    "other clients run in between, and the reply has the data of its first moment",
    (session) => {
      run(session, "TS.CREATE j LABELS a b", "TS.CREATE k LABELS a b");
      fill(session, "j", 3000);
      fill(session, "k", 120_000);
      run(
        session,
        "RENAME j saved:j",
        "RENAME k saved:k",
        "TS.ALTER saved:j LABELS",
        "TS.ALTER saved:k LABELS",
      );
      const queries = [
        "TS.REVRANGE k - + AGGREGATION twa,std.p 7000",
        "TS.RANGE k - + FILTER_BY_VALUE 23 24",
        "TS.RANGE k 0 20000 AGGREGATION last 1 EMPTY",
        "TS.MRANGE - + AGGREGATION avg 9000 FILTER a=b GROUPBY a REDUCE max",
      ];
      for (const query of queries) {
        run(
          session,
          ...["j", "k"].flatMap((key) => [
            `COPY saved:${key} ${key} REPLACE`,
            `TS.ALTER ${key} LABELS a b`,
          ]),
        );
        run(session, "MULTI", query);
        const [whole] = session.call("EXEC");
        const changes = [
          "TS.ADD k * 1",
          "TS.DEL k 5000 110000000",
          "DEL j",
          "TS.ALTER k LABELS",
          "DEL k",
        ];
        expect(
          JSON.stringify(sliced(session, query, () => run(session, changes.shift() ?? "PING"))),
        ).toBe(JSON.stringify(whole));
      }
    },
  );

  /** Returns the reply of a command that must end within its first slice. */
  function atOnce(session, command) {
    const reader = new Session(session.instance);
    reader.stopsAtSlices = true;
    reader.feed(encode(command.split(" ")));
    expect(reader.parkedOn, command).toBeUndefined();
    const [reply] = reader.replies();
    reader.free();
    return reply;
  }

  testEngines("a filter with a list does not examine every series", (session) => {
    for (let id = 0; id < 2000; id++) run(session, `TS.CREATE k${id} LABELS kind t id ${id}`);
    expect(atOnce(session, "TS.QUERYINDEX kind=(t,h) id=(7,8)")).toEqual(["k7", "k8"]);
  });

  testEngines("too many empty buckets are refused before any is built", (session) => {
    run(session, "TS.ADD k 1000 1 LABELS a b", "TS.ADD k * 1");
    const empty = "AGGREGATION avg 1000 EMPTY";
    for (const command of [
      `TS.RANGE k - + ${empty}`,
      `TS.RANGE k - + ${empty} COUNT 20000000`,
      `TS.REVRANGE k 5000 + ${empty}`,
      `TS.RANGE k - + FILTER_BY_VALUE 0 2 ${empty}`,
      `TS.MREVRANGE - + ${empty} FILTER a=b GROUPBY a REDUCE max`,
    ])
      expect(message(atOnce(session, command))).toStartWith("OOM");
    expect(atOnce(session, `TS.RANGE k - + ${empty} COUNT 2`)).toEqual(rows("1000 1, 2000 NaN"));
    expect(atOnce(session, `TS.MRANGE - + ${empty} FILTER a=b a!=b`)).toEqual([]);
    run(session, "TS.ALTER k RETENTION 999999999999");
    expect(atOnce(session, `TS.RANGE k - + ${empty}`)).toHaveLength(1);
  });

  testEngines(
    "the expected size covers all series, and lets a reply pass that just fits",
    (session) => {
      run(session, "TS.CREATE k LABELS a b");
      fill(session, "k", 5000);
      for (let copy = 0; copy < 40; copy++) run(session, `COPY k k${copy}`);
      run(session, "TS.ADD gap 0 1", "TS.ADD gap 70000 1");
      const query = "TS.RANGE gap - + AGGREGATION avg,sum 1 EMPTY";
      const replyBytes = () => session.feed(encode(query.split(" "))).raw().length;
      const bytes = replyBytes();
      session.instance.build.guard.room = () => bytes;
      expect(replyBytes()).toBe(bytes);
      session.instance.build.guard.room = () => bytes - 100;
      for (const command of [
        query,
        "TS.MRANGE - + FILTER a=b",
        "TS.MRANGE - + AGGREGATION avg 1000 EMPTY FILTER a=b",
      ])
        expect(atOnce(session, command)).toHaveProperty("error");
    },
  );

  testEngines("rows that LATEST pushes out of the retention are not expected", (session) => {
    run(
      session,
      "TS.CREATE k",
      "TS.CREATE r RETENTION 9000000000",
      "TS.CREATERULE k r AGGREGATION sum 1",
    );
    run(session, "TS.MADD k 0 1 k 8000000000 1 k 90000000000 1");
    expect(atOnce(session, "TS.RANGE r - + LATEST AGGREGATION sum 1 EMPTY")).toEqual(
      rows("90000000000 1"),
    );
  });

  testEngines("a query evicts no key, and a client that leaves frees it", (session) => {
    const { engine } = session;
    run(session, "TS.CREATE k", "TS.MADD k 0 1 k 9000000 1");
    const before = engine.usedMemory;
    const reader = new Session(session.instance);
    reader.stopsAtSlices = true;
    reader.feed(encode("TS.RANGE k - + AGGREGATION sum 1 EMPTY".split(" ")));
    for (let slice = 0; slice < 10; slice++) reader.resume();
    expect(engine.usedMemory).toBeGreaterThan(before + 1e6);
    engine.setSetting(Setting.MaxMemoryPolicy, 3);
    engine.setSetting(Setting.MaxMemory, before + 500_000);
    engine.evictMore(NOW);
    reader.free();
    expect([session.call("DBSIZE"), engine.usedMemory < before + 10_000]).toEqual([1, true]);
  });

  testEngines("a query that needs more than a quarter of the memory gets an error", (session) => {
    const { engine } = session;
    run(session, "TS.CREATE k LABELS a b", "TS.MADD k 0 1 k 9000000000000000 1");
    engine.setCeiling(40e6, 40e6);
    expect(
      message(
        session.call(
          ..."TS.MRANGE - + AGGREGATION sum 1 EMPTY FILTER a=b GROUPBY a REDUCE sum".split(" "),
        ),
      ),
    ).toStartWith("OOM");
    expect(session.call("TS.RANGE", "k", 0, 1)).toEqual(rows("0 1"));
  });
});

testEngines(
  "a rewrite takes a big series in slices, with its rules, as it was at the start",
  (session) => {
    const { engine } = session;
    run(session, "TS.CREATE k", "TS.CREATE r", "TS.CREATERULE k r AGGREGATION avg 1500");
    fill(session, "k", 60_000);
    const digest = engine.debug.digest();
    engine.snapshot.begin(new Uint8Array(0), NOW, SnapshotForm.Commands);
    const parts = [];
    for (let more = true; more; parts.push(takeSnapshotBytes(engine))) {
      more = engine.snapshot.next(1000);
      if (parts.length === 3) run(session, "DEL k");
    }
    engine.snapshot.end();
    expect(parts.length).toBeGreaterThan(8);
    run(session, "FLUSHALL");
    expect(session.feed(Buffer.concat(parts)).replies()).toEqual(["OK", "OK", "OK"]);
    expect(engine.debug.digest()).toEqual(digest);
  },
);
