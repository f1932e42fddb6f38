/** Idempotent XADD, XIDMPRECORD and XCFGSET. */
import { expect } from "bun:test";
import { ClientFlag } from "../../../../assembly/abi.ts";
import { Setting } from "../../../../assembly/settings.ts";
import { Session } from "../../../support/engine/harness.ts";
import { NOW, takeSnapshotBytes } from "../../../support/engine/rdb.ts";
import { effects, fieldsOf, run, testStream } from "../../../support/engine/streams.ts";
import { expectReplies, message } from "../../../support/engine/transcript.ts";

const info = (session: Session, key = "s") => fieldsOf(run(session, `XINFO STREAM ${key}`));

testStream("a producer's message is added once", (session) => {
  expect(info(session)).not.toHaveProperty("idmp-duration");
  expectReplies(session, [
    ["XADD s IDMP p 1 * f v", `${NOW}-0`],
    ["XADD s IDMP q 1 MAXLEN 1 * f v", `${NOW}-1`],
    ["XADD s IDMP p 1 MAXLEN 0 * f other", `${NOW}-0`],
    ["XLEN s", 1],
  ]);
  // No MULTI: a replica that lacks XIDMPRECORD still gets the entries.
  expect(effects(session)).toEqual([
    `XADD s ${NOW}-0 f v`,
    `XIDMPRECORD s p 1 ${NOW}-0`,
    `XADD s ${NOW}-1 f v`,
    `XIDMPRECORD s q 1 ${NOW}-1`,
    "XTRIM s MAXLEN 1",
  ]);
  expect(Object.entries(info(session)).slice(7, 14).join(" ")).toBe(
    "idmp-duration,100 idmp-maxsize,100 pids-tracked,2 iids-tracked,2 iids-added,2 iids-duplicates,1 groups,1",
  );
  run(session, "MULTI", "XADD s IDMP p 2 * f v", "SET k v", "EXEC");
  expect(effects(session).map((line) => line.split(" ")[0])).toEqual([
    "MULTI",
    "XADD",
    "XIDMPRECORD",
    "SET",
    "EXEC",
  ]);
});

testStream("IDMPAUTO compares the pairs in any order", (session) => {
  expectReplies(session, [
    ["XADD s IDMPAUTO p * a 1 b 2", `${NOW}-0`],
    ["XADD s IDMPAUTO p * b 2 a 1", `${NOW}-0`],
    ["XADD s IDMPAUTO p * a 2 b 1", `${NOW}-1`],
    ["XADD s IDMPAUTO p * ab c", `${NOW}-2`],
    ["XADD s IDMPAUTO p * a bc", `${NOW}-3`],
  ]);
});

testStream("the directives give a stream its limits at the first use", (session) => {
  session.engine.setSetting(Setting.StreamIdmpMaxSize, 2);
  session.engine.setSetting(Setting.StreamIdmpDuration, 3);
  run(session, "XADD s IDMP p 1 * f v");
  session.engine.setSetting(Setting.StreamIdmpMaxSize, 50);
  expect(
    run(session, "XADD s IDMP p 2 * f v", "XADD s IDMP p 3 * f v", "XADD s IDMP p 1 * f v"),
  ).toBe(`${NOW}-3`);
  session.nowMs += 2999;
  expect(run(session, "XADD s IDMP p 1 * f v")).toBe(`${NOW}-3`);
  session.nowMs += 1;
  expect(run(session, "XADD s IDMP p 1 * f v")).toBe(`${NOW + 3000}-0`);
});

testStream(
  "messages expire in slices: after a rename, and with identifiers ahead of the clock",
  (session) => {
    const { engine } = session;
    run(session, `XADD s ${NOW * 2} f v`);
    for (let i = 0; i < 30; i++) run(session, `XADD s IDMP p${i % 3} ${i} * f v`);
    session.nowMs += 50_000;
    run(session, "XADD s IDMP p0 late * f v", "COPY s gone", "RENAME s t", "DEL gone");
    engine.lazyFree(1000);
    expect(engine.expireCycle(NOW + 99_999, 100)).toBe(0);
    expect(engine.expireCycle(NOW + 100_000, 7)).toBe(7);
    engine.expireCycle(NOW + 100_000, 100);
    expect(info(session, "t")).toMatchObject({ "pids-tracked": 1, "iids-tracked": 1 });
    engine.snapshot.begin(new Uint8Array(0), NOW);
    expect(engine.expireCycle(NOW + 150_000, 100)).toBe(0);
    while (engine.snapshot.next(1000)) takeSnapshotBytes(engine);
    engine.snapshot.end();
    engine.expireCycle(NOW + 150_000, 100);
    expect(info(session, "t")).toMatchObject({
      "pids-tracked": 0,
      "iids-tracked": 0,
      "iids-added": 31,
    });
  },
);

testStream("XCFGSET forgets the messages only when it changes a setting", (session) => {
  run(session, "XADD s IDMP p 1 * f v");
  session.journalText();
  expect(run(session, "XCFGSET s IDMP-DURATION 100")).toBe("OK");
  expect(info(session)["iids-tracked"]).toBe(1);
  run(session, "XCFGSET s IDMP-MAXSIZE 7");
  expect(info(session)).toMatchObject({ "idmp-maxsize": 7, "iids-tracked": 0 });
  expect(effects(session)).toEqual(["XCFGSET s IDMP-DURATION 100 IDMP-MAXSIZE 7"]);
});

testStream("XIDMPRECORD remembers an existing entry", (session) => {
  expectReplies(session, [
    ["XADD s * f v", `${NOW}-0`],
    [`XIDMPRECORD s p 1 ${NOW}`, "OK"],
    [`XIDMPRECORD s p 1 ${NOW}`, "OK"],
    [
      "XIDMPRECORD s p 1 2",
      { error: "ERR IID already exists for this producer with a different stream ID" },
    ],
    ["XIDMPRECORD s p 2 99", { error: "ERR No such message in stream" }],
    ["XADD s IDMP p 1 * f v", `${NOW}-0`],
  ]);
});

for (const flags of [ClientFlag.Primary, ClientFlag.Internal]) {
  testStream(`the ${ClientFlag[flags]} client decides what is a duplicate`, (session) => {
    const primary = new Session(session.instance, { flags, nowMs: NOW });
    // Redis 8.8 sends a duplicate with `*`, and this node may have forgotten the message.
    run(
      primary,
      "XADD s IDMP p 0 * f v",
      `XADD s IDMP p 1 ${NOW}-0 f v`,
      `XADD s IDMP p 2 ${NOW}-1 f v`,
    );
    run(
      primary,
      `XADD s IDMP p 2 ${NOW}-2 f v`,
      "XADD s IDMP p 2 * f v",
      `XIDMPRECORD s p 3 ${NOW}-9`,
    );
    expectReplies(session, [
      ["XLEN s", 12],
      ["XADD s IDMP p 2 * f v", `${NOW}-2`],
      ["XADD s IDMP p 3 * f v", `${NOW}-9`],
    ]);
  });
}

testStream("bad arguments change nothing", (session) => {
  for (const [command, error] of [
    [
      "XADD s IDMP p 1 77 f v",
      "syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs",
    ],
    ["XADD s IDMP p 1 IDMPAUTO p * f v", "syntax error, IDMP/IDMPAUTO specified multiple times"],
    ["XADD s IDMP  1 * f v", "syntax error, IDMP requires a non-empty producer ID"],
    ["XADD s IDMP p  * f v", "syntax error, IDMP requires a non-empty idempotent ID"],
    ["XADD s IDMPAUTO  * f v", "syntax error, IDMPAUTO requires a non-empty producer ID"],
    ["XIDMPRECORD s  1 1", "producer ID must be non-empty"],
    ["XIDMPRECORD s p  1", "idempotent ID must be non-empty"],
    ["XCFGSET none", "no such key"],
    ["XCFGSET s", "At least one parameter must be specified"],
    ["XCFGSET s IDMP-DURATION", "syntax error"],
    ["XCFGSET s IDMP-DURATION 86401", "IDMP-DURATION must be between 1 and 86400 seconds"],
    ["XCFGSET s IDMP-MAXSIZE 0", "IDMP-MAXSIZE must be between 1 and 10000 entries"],
    ["XCFGSET s IDMP-MAXSIZE 1 IDMP-MAXSIZE 1", "IDMP-MAXSIZE specified multiple times"],
  ]) {
    expect(message(run(session, command!))).toBe(`ERR ${error}`);
  }
  expect(effects(session)).toEqual([]);
  expect(info(session)).not.toHaveProperty("idmp-duration");
});
