/** Bloom filters in files and snapshots. */
import { expect } from "bun:test";
import { LoadStatus, SnapshotForm } from "../../../assembly/abi.ts";
import { Setting } from "../../../assembly/settings.ts";
import { signed } from "../../support/engine/payload.ts";
import { header, loadAll, NOW, snapshotOf, takeSnapshotBytes } from "../../support/engine/rdb.ts";
import { bytes, key, rdbFile, text } from "../../support/engine/rdb-file.ts";
import { effort, orSoak } from "../../support/run/effort.ts";
import { runFuzz } from "../types/bloom/fuzz.ts";
import { faults, filterValue, items, testFilters } from "../types/bloom/support.ts";

const fileOf = (value) => rdbFile("REDIS0014", key(7, "k", value), key(0, "next", text("v")));

testFilters("Redis's form loads, also byte by byte, and is written again", (session) => {
  for (const value of [filterValue(), filterValue({ options: 4, exponent: 6, bitCount: 62 })]) {
    expect(loadAll(session.engine, fileOf(value), 1)).toBe(LoadStatus.Done);
    expect(bytes(session.call("DUMP", "k"))).toEqual(signed(bytes(7, value)));
    expect(session.call("BF.MEXISTS", "k", "item1", "item2")).toEqual([1, 0]);
  }
});

testFilters("a damaged filter is refused", (session) => {
  const unended = bytes(filterValue().subarray(0, -1), 2, 1, 0);
  for (const value of [...faults.map(filterValue), unended]) {
    expect(loadAll(session.engine, fileOf(value))).not.toBeOneOf([
      LoadStatus.Done,
      LoadStatus.More,
    ]);
    expect(session.call("RESTORE", "k", 0, signed(bytes(7, value)))).toEqual({
      error: "ERR Bad data format",
    });
  }
});

testFilters(
  "another version or hash function stops the load, or is left out on request",
  (session) => {
    for (const value of [{ version: 3 }, { version: 5 }, { options: 1 }].map(filterValue)) {
      session.engine.setSetting(Setting.RdbLoadUnknown, 0);
      expect(loadAll(session.engine, fileOf(value))).toBe(LoadStatus.BadFilter);
      session.engine.setSetting(Setting.RdbLoadUnknown, 1);
      expect(loadAll(session.engine, fileOf(value), 1)).toBe(LoadStatus.Done);
      expect(session.call("KEYS", "*")).toEqual(["next"]);
    }
  },
);

testFilters("a small layer is compressed", (session) => {
  session.engine.setSetting(Setting.RdbCompression, 1);
  session.call("BF.INSERT", "k", "CAPACITY", 100_000, "ITEMS", "a");
  const file = snapshotOf(session.engine);
  expect(file.length).toBeLessThan(5000);
  expect(loadAll(session.engine, file)).toBe(LoadStatus.Done);
  expect(session.call("BF.EXISTS", "k", "a")).toBe(1);
});

for (const form of [SnapshotForm.Rdb, SnapshotForm.Commands]) {
  testFilters(`a large filter is saved in parts, as it was: ${SnapshotForm[form]}`, (session) => {
    const { engine } = session;
    session.call("BF.INSERT", "k", "CAPACITY", 100, "EXPANSION", 12_000, "ITEMS", ...items(300));
    const digest = engine.debug.digest();
    // A write that selects its database inside of a transaction does not wait for the snapshot.
    for (const line of ["SELECT 1", "MULTI", "SELECT 0", "BF.ADD k later"])
      session.call(...line.split(" "));
    engine.snapshot.begin(form === SnapshotForm.Rdb ? header : new Uint8Array(0), NOW, form);
    const parts = [];
    for (let more = true; more;) {
      if (parts.length === 3) expect(session.call("EXEC")).toEqual(["OK", 1]);
      more = engine.snapshot.next(1000);
      parts.push(takeSnapshotBytes(engine));
    }
    engine.snapshot.end();
    for (const part of parts.slice(0, 3)) expect(part.length).toBeLessThan(400_000);
    session.call("DEL", "k");
    if (form === SnapshotForm.Rdb) loadAll(engine, bytes(...parts));
    else session.feed(bytes(...parts)).replies();
    expect(engine.debug.digest()).toBe(digest);
  });
}

testFilters("damaged payloads and chunks do no harm", (session) => {
  expect(runFuzz(session, 1, effort(100, orSoak(300, 1000)))).toBeGreaterThan(20);
});
