/**
 * Tests that a stream's idempotent producers and XNACK-released entries survive copying, DUMP payloads, RDB files and
 * rewrites.
 */
import { expect } from "bun:test";
import { ClientFlag, Family, LoadStatus, SnapshotForm } from "../../../assembly/abi.ts";
import { Setting } from "../../../assembly/settings.ts";
import { Session, sound } from "../../support/engine/harness.ts";
import { damagedPayloads } from "../../support/engine/payload.ts";
import { loadAll, NOW, snapshotOf, takeSnapshotBytes } from "../../support/engine/rdb.ts";
import { claimed, fieldsOf, run, testStream } from "../../support/engine/streams.ts";
import { forAll } from "../../support/run/property.ts";

const laterState = [
  "XCFGSET s IDMP-MAXSIZE 5",
  "XADD s IDMP p 1 * f v",
  "XADD s IDMP p 2 * f v",
  `XADD s IDMP ${"q".repeat(50)} ${"k".repeat(50)} * f v`,
  `XDEL s ${NOW}-0`,
  "XNACK s g FAIL IDS 2 4 2",
];

const dump = (session: Session) => Buffer.from(run(session, "DUMP s") as string, "latin1");

function rewrite(session: Session, family: Family): void {
  const { engine } = session;
  engine.snapshot.begin(new Uint8Array(0), NOW, SnapshotForm.Commands, undefined, family);
  const parts: Buffer[] = [];
  for (let more = true; more;) {
    more = engine.snapshot.next(1);
    parts.push(takeSnapshotBytes(engine));
  }
  engine.snapshot.end();
  run(session, "DEL s");
  const loader = new Session(session.instance, { flags: ClientFlag.Internal, nowMs: NOW });
  loader.feed(Buffer.concat(parts));
}

const ways: Record<string, (session: Session) => unknown> = {
  COPY: (session) => run(session, "COPY s t", "RENAME t s"),
  RESTORE: (session) => session.call("RESTORE", "s", "0", dump(session), "REPLACE"),
  "a file": ({ engine }) => expect(loadAll(engine, snapshotOf(engine, 1), 3)).toBe(LoadStatus.Done),
  "a rewrite": (session) => rewrite(session, Family.Redis),
};

for (const [name, way] of Object.entries(ways)) {
  testStream(`the state survives ${name}`, (session) => {
    const before = run(session, ...laterState, "XINFO STREAM s FULL COUNT 0");
    expect(way(session)).not.toEqual({ error: expect.anything() });
    expect(run(session, "XINFO STREAM s FULL COUNT 0")).toEqual(before);
    expect(run(session, "XADD s IDMP p 1 * f v")).toBe(`${NOW}-0`);
    expect(claimed(session, "CLAIM 0 COUNT 3")).toEqual([
      `4-0 ${NOW} 1`,
      `2-0 ${NOW} 1`,
      "1-0 0 1",
    ]);
    session.engine.expireCycle(NOW + 100_000, 100);
    expect(fieldsOf(run(session, "XINFO STREAM s"))["pids-tracked"]).toBe(0);
  });

  testStream(`a last identifier below a deleted entry survives ${name}`, (session) => {
    const before = run(session, "XDEL s 8 9", "XSETID s 7-5", "XINFO STREAM s FULL COUNT 0");
    way(session);
    expect(run(session, "XINFO STREAM s FULL COUNT 0")).toEqual(before);
  });
}

testStream("a stream has the oldest type that holds its state", (session) => {
  expect(dump(session)[0]).toBe(19);
  run(session, "XNACK s g FAIL IDS 1 1", "XGROUP CREATECONSUMER s g idle");
  expect(dump(session)[0]).toBe(27);
  ways["RESTORE"]!(session);
  expect(String(run(session, "XINFO CONSUMERS s g"))).toEndWith("inactive,-1");
  claimed(session, "CLAIM 0");
  expect(dump(session)[0]).toBe(19);
  run(session, "XADD s IDMP p 1 * f v");
  expect(dump(session)[0]).toBe(26);
});

for (const nameless of [[], ["XCLAIM s g  0 3"]]) {
  for (const form of ["payload", "rewrite"]) {
    testStream(
      `in a ${form} for Valkey, released entries join the ${nameless.length} of a nameless consumer`,
      (session) => {
        run(session, ...laterState, ...nameless);
        session.engine.setSetting(Setting.FileFamily, Family.Valkey);
        expect(dump(session)[0]).toBe(19);
        if (form === "payload") ways["RESTORE"]!(session);
        else rewrite(session, Family.Valkey);
        expect(run(session, "XPENDING s g IDLE 1 - + 9 ")).toEqual([
          ["2-0", "", NOW, 1],
          ["4-0", "", NOW, 1],
        ]);
        expect(run(session, "XGROUP DELCONSUMER s g ")).toBe(2 + nameless.length);
        const info = fieldsOf(run(session, "XINFO STREAM s"));
        expect([info["length"], info["pids-tracked"]]).toEqual([11, undefined]);
      },
    );
  }
}

testStream("damaged payloads do no harm", async (session) => {
  run(session, ...laterState);
  let taken = 0;
  await forAll(1500, damagedPayloads([dump(session).subarray(0, -10)], [26, 27]), (damaged) => {
    if (session.call("RESTORE", "s", "0", damaged, "REPLACE") !== "OK") return;
    run(
      session,
      "XREADGROUP GROUP g b CLAIM 5 STREAMS s >",
      "XADD s IDMP p 3 * f v",
      "XNACK s g FAIL IDS 1 1",
    );
    run(session, "XTRIM s DELREF MAXLEN 8", "XINFO STREAM s FULL", "DUMP s");
    session.engine.expireCycle(NOW, 100);
    if (++taken % 50 === 0) expect(sound(session.instance)).toBe(true);
  });
  expect(taken).toBeGreaterThan(0);
});
