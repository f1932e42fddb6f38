/** Documents in files. The samples are written from the descriptions of the formats. */
import { expect } from "bun:test";
import { LoadStatus, SnapshotForm } from "../../../assembly/abi.ts";
import { Setting } from "../../../assembly/settings.ts";
import { Prng } from "../../../src/base/prng.ts";
import { decode } from "../../support/engine/harness.ts";
import { signed } from "../../support/engine/payload.ts";
import { loadAll, NOW, snapshotOf, takeSnapshotBytes } from "../../support/engine/rdb.ts";
import { bytes, key, rdbFile, text } from "../../support/engine/rdb-file.ts";
import { testEngines } from "../../support/engine/transcript.ts";
import { moduleValue } from "../types/json/fuzz.ts";
import { randomValue } from "../types/json/random.ts";

const fileOf = (value) => rdbFile("REDIS0014", key(7, "k", value), key(0, "next", text("v")));
const cbor = (hex) => moduleValue(4, Buffer.from(hex.replaceAll(" ", ""), "hex"));

testEngines("each form loads, also byte by byte, and is written as text", (session) => {
  for (const [value, expected] of [
    [moduleValue(3, '{"a": [3.0]}'), '{"a":[3.0]}'],
    [moduleValue(2, "[1]", 2, 1, 5, text("index"), 5, text("key")), "[1]"],
    [cbor("a2 6162 83f4f5f6 6161 3903e7"), '{"b":[false,true,null],"a":-1000}'],
    [cbor("9f f94200 fabfc00000 1bffffffffffffffff bfff ff"), "[3.0,-1.5,18446744073709551615,{}]"],
    [cbor("84 d84042ff01 d84842ff01 d8454200ff d84d4200ff"), "[[255,1],[-1,1],[65280],[-256]]"],
    [cbor("82 d84644feffffff d84f48feffffffffffffff"), "[[4294967294],[-2]]"],
    [cbor("82 d8544400c10002 da0001000042c03f"), "[[-2.5,0.000030517578125],[1.5]]"],
    [cbor("82 d8554400002040 d856489a9999999999b93f"), "[[2.5],[0.1]]"],
  ]) {
    expect(loadAll(session.engine, fileOf(value), 1)).toBe(LoadStatus.Done);
    expect(session.call("JSON.GET", "k")).toBe(expected);
    expect(bytes(session.call("DUMP", "k"))).toEqual(signed(bytes(7, moduleValue(3, expected))));
  }
});

testEngines(
  "a document that cannot be read stops the load, or is left out on request",
  (session) => {
    const wrong = [
      "a10101",
      "61ff",
      "f97e00",
      "4100",
      "d8454100",
      "d841420001",
      "0101",
      `${"81".repeat(129)}00`,
    ];
    for (const value of [
      moduleValue(3, "{"),
      moduleValue(0, "1"),
      moduleValue(5, "1"),
      ...wrong.map(cbor),
    ]) {
      session.engine.setSetting(Setting.RdbLoadUnknown, 0);
      expect(loadAll(session.engine, fileOf(value))).toBe(LoadStatus.BadDocument);
      session.engine.setSetting(Setting.RdbLoadUnknown, 1);
      expect(loadAll(session.engine, fileOf(value))).toBe(LoadStatus.Done);
      expect(session.call("RESTORE", "k", 0, signed(bytes(7, value)))).toEqual({
        error: "ERR Bad data format",
      });
      expect(session.call("KEYS", "*")).toEqual(["next"]);
    }
  },
);

testEngines("documents of all sizes survive a snapshot with compression", (session) => {
  session.engine.setSetting(Setting.RdbCompression, 1);
  for (const count of [0, 100, 20_000, 300_000]) {
    const content = count === 0 ? "12" : JSON.stringify(Array(count).fill(null));
    session.call("JSON.SET", "k", "$", content);
    const file = snapshotOf(session.engine);
    expect(file.length < 5000).toBe(content.length < 1 << 20);
    expect(loadAll(session.engine, file)).toBe(LoadStatus.Done);
    expect(session.call("JSON.GET", "k")).toBe(content);
  }
});

function largeText(seed: number): string {
  const prng = new Prng(seed);
  const value = {
    ["n".repeat(20_000)]: Array.from({ length: 400 }, () => randomValue(prng, 4)),
    dense: Array(20_000).fill([{ "": [] }, -1e15 + 0.5, ""]),
  };
  return Buffer.from(JSON.stringify(value)).toString("latin1");
}

testEngines(
  "a large document is saved in small parts, also while others are written",
  (session) => {
    const { engine } = session;
    const content = largeText(1);
    session.call("JSON.SET", "k", "$", content);
    engine.snapshot.begin(new Uint8Array(0), NOW, SnapshotForm.Commands);
    session.call("JSON.SET", "later", "$", largeText(2));
    const parts = [];
    while (engine.snapshot.next(1000)) {
      parts.push(takeSnapshotBytes(engine));
      if (parts.length % 9 === 0) session.call("DUMP", "later");
      if (parts.length === 3) expect(session.call("DEL", "k")).toBe(1);
    }
    parts.push(takeSnapshotBytes(engine));
    engine.snapshot.end();
    expect(Math.max(...parts.map(({ length }) => length))).toBeLessThan(200_000);
    expect(decode(bytes(...parts).toString("latin1")).at(-1)).toEqual([
      "JSON.SET",
      "k",
      ".",
      content,
    ]);
  },
);

testEngines("a snapshot has the old document, whenever it grows", (session) => {
  const content = largeText(3);
  session.call("JSON.SET", "k", "$", content);
  for (const moment of [1, 5, 30]) {
    // A write that selects its database inside of a transaction does not wait for the snapshot.
    for (const words of [["SELECT", 1], ["MULTI"], ["SELECT", 0]]) session.call(...words);
    session.call("JSON.ARRINSERT", "k", "dense", 0, content);
    let slices = 0;
    const file = snapshotOf(session.engine, 1000, () => {
      if (++slices === moment) session.call("EXEC");
    });
    expect(session.call("JSON.ARRLEN", "k", "dense")).toBe(20_001);
    expect(loadAll(session.engine, file)).toBe(LoadStatus.Done);
    expect(session.call("JSON.GET", "k")).toBe(content);
  }
});
