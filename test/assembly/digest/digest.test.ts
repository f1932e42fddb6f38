import { beforeEach, expect, test } from "bun:test";
import { SnapshotForm } from "../../../assembly/abi.ts";
import { bucketsToList, differingKeys } from "../../../src/replication/comparison/digest.ts";
import { digestOf, limitEncodings, shortDigestOf } from "../../support/engine/digest.ts";
import { Session, sound, startEngines } from "../../support/engine/harness.ts";
import { header, loadAll, NOW, snapshotOf } from "../../support/engine/rdb.ts";

const [instance] = await startEngines();
const { engine } = instance;
const session = new Session(instance, { nowMs: NOW });

function run(commands: string): void {
  for (const command of commands.split("; "))
    expect(session.call(...command.split(" ")), command.slice(0, 60)).not.toHaveProperty("error");
}

function digestAfter(commands: string, options = {}) {
  run(`FLUSHALL; SELECT 0; ${commands}`);
  return shortDigestOf(engine, options);
}

beforeEach(() => limitEncodings(engine, 128));

const group = "XADD k 1 f v; XADD k 2 f v; XGROUP CREATE k g 0";
const delivered = `${group}; XREADGROUP GROUP g c STREAMS k >`;
const rule = "TS.CREATE k; TS.CREATE d; TS.CREATERULE k d AGGREGATION";
const dataSets = [
  "PING",
  "SET k 1",
  "SET k 2",
  "SET k 01",
  "SET l 1",
  "SELECT 1; SET k 1",
  "SET k 1 PX 5",
  "SET k 1 PX 6",
  "MSET k 1 l 2",
  "MSET k 2 l 1",
  "SETRANGE k 200000 a",
  "SETRANGE k 200000 b",
  "RPUSH k 1",
  "RPUSH k 1 2",
  "RPUSH k 2 1",
  "RPUSH k 12",
  "SADD k 1",
  "SADD k 1 2",
  "SADD k 1 3",
  "ZADD k 1 a 2.5 7",
  "ZADD k 2.5 a 1 7",
  "ZADD k -0 a inf 7",
  "HSET k a 1 b 2",
  "HSET k a 2 b 1",
  "HSET k 1 a 2 b",
  "HSET k a 1 b 2; HPEXPIRE k 5 FIELDS 1 a",
  "HSET k a 1 b 2; HPEXPIRE k 5 FIELDS 1 b",
  "PFADD k a b c",
  "PFADD k a b d",
  "XADD k 1 f v",
  "XADD k 1 f w",
  "XADD k 2 f v",
  "XADD k 1 f v; XSETID k 9",
  group,
  `${group}; XGROUP SETID k g 1`,
  delivered,
  `${delivered}; XACK k g 1`,
  `${delivered}; XCLAIM k g d 0 1`,
  "JSON.SET k $ [1,2]",
  "JSON.SET k $ [1,3]",
  "TS.ADD k 1 1",
  "TS.ADD k 1 1 LABELS a b",
  "TS.ADD k 1 1 RETENTION 9",
  "TS.ADD k 9 1; TS.ADD k 1 1",
  "TS.ADD k 9 1; TS.ADD k 1 nan",
  "TS.ADD k 9 1; TS.ADD k 2 1",
  `${rule} avg 5`,
  `${rule} max 5`,
  "BF.INSERT k CAPACITY 1 ERROR 0.01 EXPANSION 2 ITEMS a b c",
  "BF.INSERT k CAPACITY 1 ERROR 0.01 EXPANSION 2 ITEMS a b d",
];

test("any two different data sets have different digests", () => {
  const groups = Map.groupBy(dataSets, (commands) => digestAfter(commands));
  expect([...groups.values()].filter((each) => each.length > 1)).toEqual([]);
});

test("the hashes are those of the capability compare1, which other releases rely on", () => {
  expect(Bun.SHA1.hash(dataSets.map((commands) => digestAfter(commands)).join(), "hex")).toBe(
    "39133a3f2b0fcac9af903cdae13cdcfb5ad86c3e",
  );
});

test("the digest depends neither on encodings nor on a reload", () => {
  for (const commands of dataSets) {
    limitEncodings(engine, 128);
    const compact = digestAfter(commands);
    limitEncodings(engine, 1);
    expect(digestAfter(commands), commands).toBe(compact);
    loadAll(engine, snapshotOf(engine));
    expect(shortDigestOf(engine), commands).toBe(compact);
  }
});

test.each([
  ["SET k 12", "SET k 1; APPEND k 2"],
  ["HSET k a 1 b 2", "HSET k b 2 a 1"],
  ["PFADD k a", "PFADD k a; PFCOUNT k"],
  [delivered, `${delivered}; XREADGROUP GROUP g c STREAMS k 0`],
  ["TS.ADD k 99 1 RETENTION 9", "TS.ADD k 1 1 RETENTION 9; TS.ADD k 99 1"],
  ["PING", "SET k 1 PX 5; HSETEX h PX 5 FIELDS 1 a 1"],
])("%s equals %s", (one, other) => {
  const options = { timeMs: NOW + 5 };
  expect(digestAfter(other, options)).toBe(digestAfter(one, options));
});

test.each([
  "SET k #",
  "SET # v",
  "RPUSH k a #",
  "SADD k #",
  "ZADD k 1 #",
  "HSET k f #",
  "XADD k 1 f #",
  'JSON.SET k $ ["#"]',
  "TS.CREATE k LABELS a #",
])("one bit that changes in the memory of %s changes the digest", (command) => {
  const text = `needle${Bun.hash(command)}`;
  const before = digestAfter(command.replace("#", text));
  const memory = Buffer.from(engine.memory.bytes.buffer);
  const places = [];
  for (let at = memory.indexOf(text); at >= 0; at = memory.indexOf(text, at + 1)) places.push(at);
  for (const at of places) memory[at] ^= 1;
  expect(shortDigestOf(engine)).not.toBe(before);
  for (const at of places) engine.memory.bytes[at] ^= 1;
  expect(shortDigestOf(engine)).toBe(before);
});

const many = (count, make, separator = " ") =>
  Array.from({ length: count }, (_, at) => make(at + 1)).join(separator);
const padding = "x".repeat(300);

test.each([
  ["string", "SETRANGE k 2000000 a"],
  ["list", `RPUSH k ${many(2000, (at) => padding + at)}`],
  ["set", `SADD k ${many(9000, (at) => `m${at}`)}`],
  ["sorted set", `ZADD k ${many(9000, (at) => `${at} m${at}`)}`],
  ["hash", `HSET k ${many(9000, (at) => `f${at} ${at}`)}`],
  [
    "stream",
    `${many(2000, (at) => `XADD k ${at} f ${padding}`, "; ")}; XGROUP CREATE k g 0; XREADGROUP GROUP g c STREAMS k >`,
  ],
  ["document", `JSON.SET k $ [${many(4000, () => `"${padding}"`, ",")}]`],
  ["series", `TS.CREATE k; TS.MADD ${many(70_000, (at) => `k ${at} ${Math.sqrt(at)}`)}`],
  ["filter", "BF.RESERVE k 0.01 1000000 EXPANSION 2; BF.ADD k a"],
])("a big %s is digested in steps, as it was at the start", (_, commands) => {
  const others = `SELECT 1; MSET ${many(50, (at) => `other${at} 1`)}`;
  const whole = digestAfter(`${commands}; ${others}`, { budget: 1 << 28 });
  let steps = 0;
  const between = () => {
    run(`SELECT 1; INCR other${++steps}`);
    if (steps === 3) run("SELECT 0; DEL k");
  };
  expect(shortDigestOf(engine, { budget: 4096, between })).toBe(whole);
  expect(steps).toBeGreaterThan(10);
  expect(sound(instance)).toBe(true);
});

test("a second digest names the keys that differ, or that one side lacks", () => {
  const long = "k".repeat(200);
  const digests = (listed) =>
    [`MSET a 1 ${long} 1`, "SET a 2; SELECT 3; SET b 1"].map((commands) => {
      digestAfter(`MSET ${many(20_000, (at) => `same${at} 1`)}; ${commands}`);
      return digestOf(engine, { listed });
    });
  const keys = differingKeys(digests(bucketsToList(digests([]), 20_000)));
  expect(keys.map(({ database, name }) => `${database} ${name}`).sort()).toEqual([
    "0 a",
    `0 ${long.slice(0, 128)}...`,
    "3 b",
  ]);
});

test("a listing that is too long is dropped, and the sums stay right", () => {
  digestAfter(`MSET ${many(7000, (at) => `${at}${padding} 1`)}`);
  const all = digestOf(engine, { listed: Array.from({ length: 4096 }, (_, at) => at) });
  expect(all.sums === digestOf(engine).sums).toBe(true);
  expect(differingKeys([all, digestOf(engine, { listed: [1, 2, 3] })])).toEqual([]);
});

test("a snapshot of some slots does not make the next one skip keys that an aborted one had saved", () => {
  digestAfter("SET k 1");
  engine.snapshot.begin(header, NOW, SnapshotForm.Rdb);
  run("INCR k");
  engine.snapshot.end();
  digestOf(engine, { slots: new Uint8Array(2048) });
  loadAll(engine, snapshotOf(engine));
  expect(session.call("GET", "k")).toBe("2");
});

test("a digest that is taken in the middle of PFADD leaves its result alone", () => {
  const expected = digestAfter("PFADD k a b c; PFADD k d");
  digestAfter("PFADD k a b c");
  digestOf(engine, { first: () => run("PFADD k d") });
  expect(shortDigestOf(engine)).toBe(expected);
});
