import { expect, test } from "bun:test";
import { keyHashSlot } from "../../../src/base/redis/hash-slot.ts";
import { prefixProblem } from "../../../src/config/site-prefixes.ts";
import { goneMax, Ledger, searchesToWait } from "../../../src/uplink/ledger.ts";
import {
  checkpointsKeyOf,
  isSiteBookkeeping,
  lossesKeyOf,
  stateKeyOf,
  streamOfCheckpointsKey,
} from "../../../src/uplink/names.ts";
import { centreProblem, parseCentre, parseRate, parseTime } from "../../../src/uplink/settings.ts";
import {
  parseCheckpoint,
  parseWatermark,
  startOf,
  surplusOf,
} from "../../../src/uplink/watermarks.ts";

test("the hash of a key has the prefix and the key's slot, and no two keys share one", () => {
  const keys = [
    "a",
    "{a}",
    "{a}b",
    "x{a}",
    "a}b",
    "a{}b",
    "a{b",
    "}{",
    "",
    "\xff\r\n",
    "{p:a}",
    "{1}a}b",
  ];
  for (const prefix of ["p:", "{p}:"]) {
    const names = keys.map((key) => stateKeyOf(prefix, key));
    expect(names.map(keyHashSlot)).toEqual(keys.map((key) => keyHashSlot(prefix + key)));
    expect(names.filter((name) => !name.startsWith(prefix))).toEqual([]);
    expect(new Set(names).size).toBe(keys.length);
    const atSite = keys.map((key) => checkpointsKeyOf(prefix, key));
    expect(atSite.map(keyHashSlot)).toEqual(keys.map(keyHashSlot));
    expect(atSite.map((name) => streamOfCheckpointsKey(prefix, name))).toEqual(keys);
    expect([...atSite, lossesKeyOf(prefix)].filter((name) => !isSiteBookkeeping(name))).toEqual([]);
  }
  expect(stateKeyOf("plant7:", "r:1")).toBe("plant7:atoll-uplink:{plant7:r:1}");
});

test("a key that only begins like an uplink's hash is an application's key", () => {
  const ends = ["losses:today", "losses:", "losses:01", "{a}a:window", "{a}b:1", "a:1"];
  expect(ends.filter((end) => isSiteBookkeeping(`atoll-uplink:${end}`))).toEqual([]);
});

test("the start is the lower of a branch's two positions, with the late samples of other branches", () => {
  const checkpoint = (branch, note, late?) => parseCheckpoint(branch, note, late)!;
  const cursors = new Map([
    ["1.a", parseWatermark("90:9:0")!],
    ["2.b", parseWatermark("70:7:0:5:8")!],
  ]);
  const second = checkpoint("2.b", "0:8:80:8:0", { from: 20n, to: 75n });
  expect(startOf(cursors, [checkpoint("1.a", "0:6:60:6:0"), second]).watermark).toMatchObject({
    through: 70n,
    hole: { from: 5n, to: 70n },
  });
  expect(startOf(cursors, [second], "2.b").watermark.hole).toEqual({ from: 5n, to: 8n });
  // Both holes begin with the same late sample, but the second branch has sent more of them.
  const twins = new Map([
    ["1.a", parseWatermark("90:9:0")!],
    ["2.b", parseWatermark("90:12:0")!],
  ]);
  const checkpoints = [...twins.keys()].map((name) =>
    checkpoint(name, "0:9:90:9:0", { from: 3n, to: 7n }),
  );
  expect(startOf(twins, checkpoints).branch).toBe("2.b");
  // The site has returned to the middle of a hole, whose samples its count lacks.
  expect(startOf(cursors, [checkpoint("1.a", "0:9:60:6:0:3:4")]).watermark.hole).toEqual({
    from: 3n,
    to: 4n,
  });
  expect(startOf(cursors, [checkpoint("3.c", "4:9:99:9:0")])).toEqual({
    watermark: { through: -1n, count: 4, lost: 0 },
    branch: undefined,
  });
});

test("old checkpoints are thinned out, but not the first, the last, or the one in use", () => {
  let checkpoints = [];
  for (let number = 1; number <= 1000; number++) {
    const surplus = surplusOf(checkpoints, "500.a");
    checkpoints = [
      ...checkpoints.filter((each) => !surplus.includes(each)),
      parseCheckpoint(`${number}.a`, "0:1:1:1:0"),
    ];
  }
  const numbers = checkpoints.map(({ branch }) => Number.parseInt(branch, 10));
  expect(numbers).toEqual(expect.arrayContaining([1, 500, 999, 1000]));
  expect(numbers.filter((number) => number > 500 && number < 990).length).toBeGreaterThan(2);
});

test("the ledger waits for a bounded number of keys that are gone, and counts the backlogs of all", () => {
  const ledger = new Ledger();
  for (let number = 0; number < 3 * goneMax; number++) {
    const keyState = {
      added: 1,
      last: 1n,
      checkpoints: [parseCheckpoint(`${number}.a`, "0:1:1:1:0")],
    };
    ledger.close(Object.assign(ledger.open("k", keyState), { unsent: 1 }));
  }
  expect(ledger.waiting).toBeLessThanOrEqual(goneMax);
  for (let left = searchesToWait; left > 0; left--) ledger.onSearch();
  expect([ledger.waiting, ledger.lost]).toEqual([0, 3 * goneMax]);
});

test("a centre's URL has a port and a database, but never a password", () => {
  expect(parseCentre("rediss://centre.example.org:6380/2")).toEqual({
    host: "centre.example.org",
    port: 6380,
    hasTls: true,
    database: 2,
  });
  expect(parseCentre("redis://[::1]")).toMatchObject({ host: "::1", port: 6379, hasTls: false });
  for (const url of [
    "redis://hunter2@c",
    "redis://:hunter2@c",
    "rediss://u:hunter2@c:1",
    "redis://c?password=hunter2",
  ])
    expect(centreProblem(url)).toStartWith("must not have a password");
  for (const url of ["c:6379", "http://c", "redis://c:0", "redis://c:65536", "redis://a b"])
    expect(centreProblem(url)).toStartWith("must look like");
});

test("prefixes, rates and times", () => {
  expect(["plant7:", "{p}:", "a.b/"].map(prefixProblem)).toEqual([undefined, undefined, undefined]);
  for (const prefix of ["", "a b", "a*", "{a", "a}", "{}", "a,b", "ä"])
    expect(prefixProblem(prefix)).toBeString();
  expect(["100", "20k", "20KB", "1mb", "99", "1mbit"].map(parseRate)).toEqual([
    100,
    20_000,
    20_480,
    2 ** 20,
    undefined,
    undefined,
  ]);
  expect(["5", "10ms", "2m", "9ms", "25h"].map(parseTime)).toEqual([
    5000,
    10,
    120_000,
    undefined,
    undefined,
  ]);
});
