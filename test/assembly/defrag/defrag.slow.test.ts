/** A pass of defragmentation reaches the allocations of every type, and changes nothing that a client can see. */
import { beforeAll, expect, test } from "bun:test";
import { LoadStatus, MoveStatus } from "../../../assembly/abi.ts";
import { Setting } from "../../../assembly/settings.ts";
import { limitEncodings } from "../../support/engine/digest.ts";
import { encode, Session, sound, startVerifyEngine } from "../../support/engine/harness.ts";
import { loadAll, NOW, snapshotOf } from "../../support/engine/rdb.ts";
import { entry, loadBuilds } from "../../support/engine/unit-module.ts";

beforeAll(() => loadBuilds(), 120_000);

const text = (length: number, id: number) => `v${id}`.padEnd(length, "x");

/** For each shape, the commands that add element `id` to a key. */
const shapes: Record<string, (key: string, id: number) => string[]> = {
  string: (key, id) => [`SET ${key} ${text(id % 9 ? 50 : 1100, id)}`],
  list: (key, id) => [`${id % 2 ? "LPUSH" : "RPUSH"} ${key} ${text(60, id)}`],
  integers: (key, id) => [`SADD ${key} ${id}`],
  set: (key, id) => [`SADD ${key} ${text(30, id)}`],
  hash: (key, id) => [`HSET ${key} ${id} ${text(id % 9 ? 1 : 1100, id % 9)}`],
  expiring: (key, id) => [`HSETEX ${key} EX 999 FIELDS 1 ${id} ${text(id % 2 ? 1 : 30, 0)}`],
  sorted: (key, id) => [`ZADD ${key} ${(id * 7919) % 1000} ${text(id % 2 ? 1 : 30, id)}`],
  stream: (key, id) => [
    `XADD ${key} ${id + 1} field ${text(30, id)}`,
    `XGROUP CREATE ${key} group 0`,
    `XREADGROUP GROUP group reader${id % 5} CLAIM 5000 STREAMS ${key} >`,
  ],
  json: (key, id) => [
    `JSON.SET ${key} $ [${Array(id % 50 ? 2 : 300).fill(`"${text(16, id)}"`)}]`,
    `JSON.GET ${key} $[290]`,
  ],
  series: (key, id) => [`TS.ADD ${key} ${id + 1} ${Math.sin(id)} LABELS id ${id}`],
  rule: (key, id) => [
    `TS.ADD ${key} ${id + 1} 1`,
    `TS.CREATE ${key}:sum`,
    `TS.CREATERULE ${key} ${key}:sum AGGREGATION sum 10`,
  ],
  bloom: (key, id) => [
    `BF.INSERT ${key} CAPACITY 2 ERROR 0.01 EXPANSION 2 ITEMS a${id} b${id} c${id}`,
  ],
};
const collections = ["list", "set", "hash", "expiring", "sorted", "stream"];
const count = 4000;

function run(session: Session, lines: string[]): string {
  return session.feed(Buffer.concat(lines.map((line) => encode(line.split(" "))))).raw();
}

/** Writes the same data to several databases in turn, and deletes all but the first, which leaves every slab sparse. */
async function fragmented(commandsOf: (id: number) => string[], databases = [2, 1, 0]) {
  const instance = await startVerifyEngine();
  const { engine, build } = instance;
  limitEncodings(engine, 8);
  engine.setSetting(Setting.ListMaxListpackSize, 2);
  engine.setSetting(Setting.StreamNodeMaxEntries, 2);
  const session = new Session(instance);
  const lines = Array.from({ length: count }, (_, id) =>
    databases.flatMap((index) => [`SELECT ${index}`, ...commandsOf(id)]),
  );
  run(session, lines.flat());
  for (const index of [1, 2]) engine.flush(index, false);
  while (engine.lazyFree(10_000) > 0);
  const step = (work: number) => entry(build, "forceDefrag")(work) === 1;
  return { instance, engine, session, step, chosenBytes: entry(build, "chosenBytes") };
}

async function expectPacked(commandsOf: (id: number) => string[]): Promise<void> {
  const { instance, engine, session, step, chosenBytes } = await fragmented(commandsOf);
  const before = engine.debug.digest();
  step(1);
  const chosen = chosenBytes();
  let steps = 0;
  while (step(100)) steps++;
  expect(steps).toBeGreaterThan(10);
  // A slab stays if the client or the database lies in it.
  expect(chosen).toBeGreaterThan(6 * 32_768);
  expect(chosenBytes()).toBeLessThanOrEqual(2 * 32_768);
  expect([engine.debug.digest(), sound(instance)]).toEqual([before, true]);
  session.call("TS.QUERYINDEX", "id=7");
  engine.flush(-1, false);
  expect(sound(instance)).toBe(true);
}

test.each(Object.keys(shapes))("many small values are packed: %s", (name) =>
  expectPacked((id) => shapes[name](`{t}${id}`, id)),
);

test("the blocks and facts of many slots are packed", () =>
  expectPacked((id) => [`SET key${id} value EX 999`]));

test.each(collections)("one large value is packed in steps: %s", (name) =>
  expectPacked((id) => shapes[name]("key", id)),
);

test.each(Object.keys(shapes))(
  "a window is cleared of large and small objects: %s",
  async (name) => {
    const instance = await startVerifyEngine();
    const { engine, build } = instance;
    entry(build, "limitMemory")(600);
    const session = new Session(instance);
    // Long keys, elements and documents are runs of pages.
    const long = text(20_000, 0);
    run(session, [
      `SET ${long} ${long}`,
      `RPUSH list ${long} ${long}`,
      `HSET hash ${long} ${long}`,
      `ZADD sorted 1 ${long}`,
      `SADD set ${long}`,
      `XADD stream 1 field ${long}`,
      `JSON.SET json $ "${long}"`,
      "BF.RESERVE bloom 0.01 20000",
    ]);
    const gaps: number[] = [];
    for (let id = 0; id < count; id++) {
      run(session, [
        ...shapes[name](`{t}${id}`, id),
        ...shapes[name]("key", id).slice(0, id < 500 ? 9 : 0),
      ]);
      if (id % 400 === 0) gaps.push(entry(build, "alloc")(200_000));
    }
    for (const gap of gaps) entry(build, "free")(gap);
    const before = engine.debug.digest();
    const blocks = Array.from({ length: 40 }, () => entry(build, "alloc")(300_000));
    for (const block of blocks.slice(1)) entry(build, "free")(block);
    // Everything before the first block moves behind it.
    const releasedPages = entry(build, "forceWindow")(blocks[0] >>> 12);
    expect(releasedPages).toBeGreaterThan(100);
    expect([engine.debug.digest(), sound(instance)]).toEqual([before, true]);
    engine.flush(-1, false);
    expect(sound(instance)).toBe(true);
  },
);

const removals: Record<string, (id: number) => string[]> = {
  list: () => ["LPOP key 19"],
  set: (id) => [`SREM key ${text(30, id)}`],
  hash: (id) => [`HDEL key ${id}`],
  sorted: () => ["ZPOPMIN key 19"],
  stream: (id) => [`XACK key group ${id * 7}`, `XTRIM key MINID ${id * 19}`],
};

test.each(Object.keys(removals))("a value may change between the steps: %s", async (name) => {
  const add = (id: number) => shapes[name]("key", id);
  const { instance, engine, session, step } = await fragmented(add);
  const twin = await fragmented(add, [0]);
  for (let id = 0; id < 200; id++) {
    step(1 + (id % 30));
    const lines = [...removals[name](id), ...add(count + id)];
    expect(run(session, lines)).toBe(run(twin.session, lines));
  }
  expect([engine.debug.digest(), sound(instance)]).toEqual([twin.engine.debug.digest(), true]);
});

test("a value stays in place while a snapshot writes it", async () => {
  const { engine, step } = await fragmented((id) => shapes.list("key", id));
  const before = engine.debug.digest();
  const file = snapshotOf(engine, 20_000, () => step(1e6));
  expect([loadAll(engine, file), engine.debug.digest()]).toEqual([LoadStatus.Done, before]);
});

test("a value stays in place while MIGRATE writes it", async () => {
  const { engine, step, chosenBytes } = await fragmented((id) => shapes.list("key", id));
  const moving = engine.transfer.begin(0, Buffer.from("key"), NOW);
  expect(engine.transfer.next(moving, 1000, NOW)).toBe(MoveStatus.More);
  step(1e6);
  expect(chosenBytes()).toBeGreaterThan(6 * 32_768);
});
