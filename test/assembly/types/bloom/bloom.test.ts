/** The commands of Bloom filters. */
import { expect, test } from "bun:test";
import { Client, ClientFlag, Stat, ValueType } from "../../../../assembly/abi.ts";
import { MaxMemoryPolicy, Setting } from "../../../../assembly/settings.ts";
import { decode, encode, Session, startVerifyEngine } from "../../../support/engine/harness.ts";
import {
  expectReplies,
  message,
  syntaxError,
  wrongType,
} from "../../../support/engine/transcript.ts";
import { entry } from "../../../support/engine/unit-module.ts";
import { chunksOf, faults, headerOf, items, sample, setDefaults, testFilters } from "./support.ts";

const notFound = { error: "ERR not found" };
const full = { error: "ERR non scaling filter is full" };
const badData = { error: "ERR received bad data" };
const errorWith = (text: string) => ({ error: expect.stringContaining(text) });
const tooLarge = errorWith("ERR a layer of the filter would exceed");
const noMemory = errorWith("OOM ");

testFilters("items in and out", (session) =>
  expectReplies(session, [
    ["BF.EXISTS k a", 0],
    ["BF.MEXISTS k a b", [0, 0]],
    ["BF.CARD k", 0],
    ["BF.INFO k", notFound],
    ["BF.DEBUG k", notFound],
    ["BF.SCANDUMP k 0", notFound],
    ["BF.INSERT k NOCREATE ITEMS a", notFound],
    ["EXISTS k", 0],
    ["BF.ADD k a", 1],
    ["BF.ADD k a", 0],
    ["BF.MADD k a b b", [0, 1, 0]],
    ["BF.INSERT k NOCREATE CAPACITY 5 ITEMS items b", [1, 0]],
    ["BF.MEXISTS k a b c items", [1, 1, 0, 1]],
    ["BF.CARD k", 3],
    ["BF.RESERVE k 0.1 10", { error: "ERR item exists" }],
    ["TYPE k", "MBbloom--"],
    ["BF.INFO k size", [240]],
    ["BF.INFO k CAPACITY", [100]],
    ["BF.INFO k other", errorWith("ERR invalid information")],
    ["BF.INFO k size items", errorWith("ERR invalid information")],
  ]),
);

testFilters("a key of another type has no items, and is not changed", (session) => {
  session.call("SET", "k", "v");
  const refused = "ADD k a,MADD k a,INSERT k ITEMS a,RESERVE k 0.1 1,CARD k,INFO k,DEBUG k";
  expectReplies(session, [
    ...`${refused},SCANDUMP k 0,LOADCHUNK k 9 12345678`
      .split(",")
      .map((line) => [`BF.${line}`, wrongType]),
    ["BF.EXISTS k v", 0],
    ["BF.MEXISTS k v", [0]],
  ]);
  expect(session.call("BF.LOADCHUNK", "k", 1, headerOf())).toEqual(wrongType);
  expect(session.call("GET", "k")).toBe("v");
});

testFilters("wrong options create nothing", (session) =>
  expectReplies(session, [
    ["BF.RESERVE k x 1", errorWith("ERR bad error rate")],
    ["BF.RESERVE k 0 1", errorWith("ERR error rate must")],
    ["BF.RESERVE k 1 1", errorWith("ERR error rate must")],
    ["BF.RESERVE k 0.1 1.5", errorWith("ERR bad capacity")],
    ["BF.RESERVE k 0.1 0", errorWith("ERR capacity must")],
    ["BF.RESERVE k 0.1 1073741825", errorWith("ERR capacity must")],
    ["BF.RESERVE k 0.1 1 EXPANSION", errorWith("ERR no expansion")],
    ["BF.RESERVE k 0.1 1 EXPANSION x", errorWith("ERR bad expansion")],
    ["BF.RESERVE k 0.1 1 EXPANSION -1", errorWith("ERR expansion must")],
    ["BF.RESERVE k 0.1 1 EXPANSION 32769", errorWith("ERR expansion must")],
    ["BF.RESERVE k 0.1 1 NONSCALING EXPANSION 2", errorWith("ERR nonscaling")],
    ["BF.RESERVE k 0.01 1073741824", tooLarge],
    ["BF.RESERVE k 5e-324 1", tooLarge],
    ["BF.INSERT k ERROR 2 ITEMS a", errorWith("ERR error rate must")],
    ["BF.INSERT k CAPACITY ITEMS a", errorWith("ERR bad capacity")],
    ["BF.INSERT k NOCREATE ITEMS", syntaxError],
    ["BF.INSERT k CAPACITY 5", syntaxError],
    ["BF.INSERT k OTHER ITEMS a", syntaxError],
    ["EXISTS k", 0],
  ]),
);

testFilters("a full filter grows by a layer with half the error rate, or refuses", (session) => {
  expectReplies(session, [
    ["BF.RESERVE k 0.0001 2 EXPANSION 10000 other", "OK"],
    ["BF.MADD k a b a", [1, 1, 0]],
    ["BF.INFO k FILTERS", [1]],
    ["BF.ADD k c", 1],
    [
      "BF.DEBUG k",
      [
        "size:3",
        "bytes:8 bits:64 hashes:15 hashwidth:64 capacity:2 size:2 ratio:0.00005",
        "bytes:55144 bits:441152 hashes:16 hashwidth:64 capacity:20000 size:1 ratio:0.000025",
      ],
    ],
    ["BF.RESERVE high 0.9 1 EXPANSION 0 NONSCALING", "OK"],
    ["BF.DEBUG high", ["size:0", expect.stringContaining("ratio:0.25")]],
    ["BF.INSERT fixed NONSCALING EXPANSION 4 CAPACITY 2 ITEMS a b a c a", [1, 1, 0, full]],
    ["BF.ADD fixed c", full],
    ["BF.INFO fixed EXPANSION", [null]],
    ["BF.INSERT last ERROR 1e-323 CAPACITY 1 ITEMS a b c", [1, tooLarge]],
  ]);
  expect(session.call("BF.INFO", "k").join()).toBe(
    "Capacity,20002,Size,55312,Number of filters,2,Number of items inserted,3,Expansion rate,10000",
  );
});

testFilters("RESP3 has booleans and maps", (session) => {
  session.engine.setClientWord(session.handle, Client.Protocol, 3);
  const raw = (line: string) =>
    session
      .feed(encode(line.split(" ")))
      .raw()
      .split("\r\n")
      .join(" ");
  expect(["BF.ADD k a", "BF.MADD k a", "BF.MEXISTS k a b", "BF.INFO k ITEMS"].map(raw)).toEqual([
    "#t ",
    "*1 #f ",
    "*2 #t #f ",
    "%1 +Number of items inserted :1 ",
  ]);
  expect(raw("BF.INFO k")).toStartWith("%5 +Capacity :100 ");
});

testFilters("chunks end with their layer or after 16 MiB, and restore the filter", (session) => {
  session.call("BF.INSERT", "k", "CAPACITY", 400, "EXPANSION", 32768, "ITEMS", ...items(500));
  const chunks = chunksOf(session, "k");
  expect(chunks.map(([cursor]) => cursor)).toEqual([1, 553, 553 + 2 ** 24, expect.any(Number)]);
  for (const chunk of chunks) expect(session.call("BF.LOADCHUNK", "copy", ...chunk)).toBe("OK");
  expect(session.call("BF.MEXISTS", "copy", ...items(500))).not.toContain(0);
  expect(session.call("BF.DEBUG", "copy")).toEqual(session.call("BF.DEBUG", "k"));
});

testFilters("a filter and its copies give no answers until the last chunk is loaded", (session) => {
  session.call("BF.MADD", "k", ...items(500));
  const chunks = chunksOf(session, "k");
  for (const chunk of chunks.slice(0, -1)) session.call("BF.LOADCHUNK", "part", ...chunk);
  session.call("RESTORE", "copy", 0, session.call("DUMP", "part"));
  for (const key of ["part", "copy"]) {
    for (const name of ["BF.EXISTS", "BF.MEXISTS", "BF.ADD"])
      expect(session.call(name, key, "item499")).toEqual(errorWith("the filter is incomplete"));
    session.call("BF.LOADCHUNK", key, ...chunks.at(-1));
    expect(session.call("DUMP", key)).toBe(session.call("DUMP", "k"));
    expect(session.call("BF.EXISTS", key, "item499")).toBe(1);
  }
});

testFilters("a wrong chunk changes nothing", (session) => {
  const load = (cursor, data) => session.call("BF.LOADCHUNK", "k", cursor, data);
  const headers = [
    ...faults,
    { options: 1 },
    { byteCount: 2 ** 29 + 1 },
    { byteCount: 2 ** 61 + 2 ** 20 },
  ];
  for (const fault of headers) expect(load(1, headerOf(fault)), fault).toEqual(badData);
  expect([load(1, ""), load(1, headerOf().subarray(0, -1))]).toEqual([badData, badData]);
  expect(load(9, sample.bits)).toEqual(notFound);
  expect([load(1, headerOf()), load(9, sample.bits)]).toEqual(["OK", "OK"]);
  expect(load(1, headerOf())).toEqual(badData);
  for (const cursor of [8, 10, 17, 0, -1, 2 ** 32 + 9])
    expect(load(cursor, "\0".repeat(8))).toEqual(badData);
  expect(message(load("x", "y"))).toContain("numeric");
  expect(session.call("BF.EXISTS", "k", "item1")).toBe(1);
});

testFilters("the journal makes the same filters with other defaults", (session) => {
  const { engine } = session;
  engine.setSetting(Setting.Journal, 1);
  setDefaults(session, 1 / 300, 3, 5);
  for (const line of [
    "ADD a 1",
    "MADD b 1 2 3 4",
    "INSERT c NONSCALING ITEMS 1 2 3 4",
    "RESERVE d 0.1 1",
  ])
    session.call(...`BF.${line}`.split(" "));
  for (const chunk of chunksOf(session, "b")) session.call("BF.LOADCHUNK", "e", ...chunk);
  const journal = session.journalText();
  expect(decode(journal)).toContainEqual(["BF.MADD", "c", "1", "2", "3"]);
  session.call("BF.MADD", "c", 1, 4);
  expect(session.journalText()).toBe("");
  const digest = engine.debug.digest();
  session.call("FLUSHALL");
  setDefaults(session, 0.2, 1000, 0);
  expect(JSON.stringify(session.feed(Buffer.from(journal, "latin1")).replies())).not.toContain(
    "error",
  );
  expect(engine.debug.digest()).toBe(digest);
  session.call("BF.LOADCHUNK", "e", 2, "\xff");
  expect(engine.debug.digest()).not.toBe(digest);
});

testFilters("a full filter is no error in the stream of a Redis", (session) => {
  session.call("BF.INSERT", "k", "CAPACITY", 1, "NONSCALING", "ITEMS", "a");
  const primary = new Session(session.instance, { flags: ClientFlag.Primary });
  expect(primary.call("BF.MADD", "k", "b")).toBeUndefined();
  expect(session.engine.counters.stat(Stat.ErrorReplies)).toBe(0);
});

testFilters("a layer that a replica cannot add is an error of the whole command", (session) => {
  session.call("BF.RESERVE", "k", 1e-300, 200, "EXPANSION", 32768);
  session.call("BF.MADD", "k", ...Array.from({ length: 200 }, (_, at) => `item${at}`));
  const primary = new Session(session.instance, { flags: ClientFlag.Primary });
  expect(primary.call("BF.MADD", "k", "item0", "new")).toHaveProperty("error");
});

testFilters("only a change counts, and ends a WATCH; the key keeps its expiry time", (session) => {
  const { counters } = session.engine;
  const other = new Session(session.instance);
  for (const [line, changes] of [
    ["BF.RESERVE k 0.1 1", true],
    ["BF.ADD k a", true],
    ["BF.ADD k a", false],
    ["BF.MADD k a b", true],
    ["BF.LOADCHUNK k 2 x", true],
  ]) {
    session.call("PEXPIRE", "k", 50);
    other.call("WATCH", "k");
    counters.resetStat(Stat.ModuleTypesWritten);
    const dirty = counters.stat(Stat.Dirty);
    session.call(...line.split(" "));
    other.call("MULTI");
    expect(other.call("EXEC") === null, line).toBe(changes);
    expect(counters.stat(Stat.Dirty) > dirty).toBe(changes);
    expect(counters.stat(Stat.ModuleTypesWritten)).toBe(changes ? 1 << ValueType.Bloom : 0);
  }
  session.nowMs += 51;
  expect(session.call("BF.CARD", "k")).toBe(0);
});

testFilters("maxmemory and the ceiling are checked before a layer is made", (session) => {
  const { engine } = session;
  const large = ["BF.RESERVE", "large", 0.01, 2e6];
  session.call("SET", "filler", "x".repeat(2e6));
  session.call("BF.RESERVE", "k", 0.01, 60, "EXPANSION", 32768);
  const limit = engine.usedMemory + 2e6;
  const expectRefused = () => {
    expect(session.call(...large)).toEqual(noMemory);
    expect(session.call("BF.LOADCHUNK", "large", 1, headerOf({ byteCount: 3e6 }))).toEqual(
      noMemory,
    );
    expect(session.call("BF.MADD", "k", ...items(70)).at(-1)).toEqual(noMemory);
    expect(session.call("BF.CARD", "k")).toBe(60);
    expect(session.call("BF.MEXISTS", "k", ...items(60))).not.toContain(0);
  };
  engine.setCeiling(limit, 0);
  expectRefused();
  engine.setCeiling(0, 0);
  engine.setSetting(Setting.MaxMemory, limit);
  expectRefused();
  // Eviction can make room for what is smaller than the limit.
  engine.setSetting(Setting.MaxMemoryPolicy, MaxMemoryPolicy.AllKeysLru);
  expect(session.call("BF.RESERVE", "larger", 0.01, 2e7)).toEqual(noMemory);
  expect(session.call(...large)).toBe("OK");
  expect(session.call("MEMORY", "USAGE", "large")).toBeWithin(2.75e6, 2.8e6);
  new Session(session.instance, { flags: ClientFlag.Primary }).call("BF.RESERVE", "p", 0.01, 1e7);
  expect(session.call("EXISTS", "p")).toBe(1);
});

test("any single allocation may fail: nothing leaks, and the journal has all changes", async () => {
  const instance = await startVerifyEngine();
  const { engine } = instance;
  const session = new Session(instance);
  setDefaults(session);
  const limitChecks = entry(instance.build, "limitMemoryChecks");
  engine.setSetting(Setting.Journal, 1);
  const insert = (key) => ["BF.INSERT", key, "CAPACITY", 1, "ITEMS", ...items(9)];
  session.call(...insert("k"));
  const writes = [
    insert("new"),
    ["COPY", "k", "new"],
    ["RESTORE", "new", 0, session.call("DUMP", "k")],
    ["BF.LOADCHUNK", "new", ...chunksOf(session, "k")[0]],
  ];
  const usedMemory = engine.usedMemory;
  for (const write of writes) {
    let count = 0;
    for (let isRefused = true; isRefused; count++) {
      session.journalText();
      limitChecks(count);
      isRefused = JSON.stringify(session.call(...write)).includes("OOM");
      limitChecks(0xffff_ffff);
      const journal = session.journalText();
      const digest = engine.debug.digest();
      session.call("DEL", "new");
      session.feed(Buffer.from(journal, "latin1")).replies();
      expect(engine.debug.digest()).toBe(digest);
      session.call("DEL", "new");
      expect(engine.usedMemory).toBe(usedMemory);
    }
    expect(count).toBeGreaterThan(5);
  }
});
