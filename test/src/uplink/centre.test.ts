import { expect, test } from "bun:test";
import { scripts } from "../../../src/uplink/centre.ts";
import { entriesOf, PREFIX } from "../../support/tools/uplink.ts";
import { add, centre, counting, Sender, site, siteCopy, useServers, valuesAt } from "./sender.ts";

useServers();

test.each([
  ["times", 1.8e12, []],
  ["numbers", 0, ["3"]],
])(
  "after a restore of the site, an entry that the centre has deleted repeats no other; IDs are %s",
  async (key, base, again) => {
    const write = (from, to) => add(key, base + from, base + to, (n) => `${n - base}`);
    await write(1, 1);
    await new Sender(key, "stream").settle();
    await write(2, 101);
    const restore = await siteCopy(key);
    await new Sender(key, "stream").settle();
    await centre("XDEL", PREFIX + key, `${base + 3}-0`);
    await restore();
    await new Sender(key, "stream").settle();
    expect(await valuesAt(key)).toEqual(["1", "2", ...counting(4, 101), ...again]);
  },
);

test("entries that get other IDs are reported, also after a restart, until the centre's stream is put aside", async () => {
  await add("clock", 2.1e12, 2.1e12);
  const sender = await new Sender("clock", "stream").settle();
  expect(sender.track.copy.renumberedTo).toBeUndefined();
  await site("DEL", "clock");
  await add("clock", 1.8e12, 1.8e12 + 1);
  for (const each of [sender, new Sender("clock", "stream")])
    expect((await each.settle()).track.copy.renumberedTo).toBe("2100000000000-2");
  await centre("RENAME", `${PREFIX}clock`, "aside");
  await centre("DEL", sender.track.copy.stateKey);
  expect((await sender.settle()).track.copy.renumberedTo).toBeUndefined();
  expect(await entriesOf(centre, `${PREFIX}clock`)).toEqual(await entriesOf(site, "clock"));
});

test.each([
  ["allkeys-lru", 5],
  ["noeviction", 0],
])("a key that vanishes from a centre with %s has lost %d entries", async (key, lost) => {
  await centre("CONFIG", "SET", "maxmemory-policy", key);
  await add(key, 1, 5);
  const sender = await new Sender(key, "stream").settle();
  await centre("DEL", PREFIX + key);
  expect((await sender.settle()).lost).toBe(lost);
  await add(key, 6, 6);
  await sender.settle();
  expect((await new Sender(key, "stream").settle()).lost).toBe(lost);
  await centre("HSET", sender.track.copy.stateKey, "accepted", 1);
  expect((await sender.settle()).track.evicted).toBe(0);
});

test("a large entry continues with its missing parts after a restart, and leaves none behind", async () => {
  await site("XADD", "large", "1-0", "a", "12:".repeat(30_000), "", "", "b", "x".repeat(9000));
  await add("large", 2, 3);
  const first = new Sender("large", "stream");
  await first.ask();
  while (first.flying.length < 5) await first.visit();
  await first.deliver(4);
  const second = new Sender("large", "stream");
  await second.ask();
  while (second.track.hasBacklog) await second.visit();
  expect(second.flying.filter(({ kind }) => kind === "part")).toHaveLength(3);
  await second.settle();
  await first.settle();
  expect(await entriesOf(centre, `${PREFIX}large`)).toEqual(await entriesOf(site, "large"));
  expect(`${await centre("HKEYS", first.track.copy.stateKey)}`).not.toContain("part");
});

test.each([
  ["Atoll", "retention 7 retention_ 8 air compressed uplink plant7:"],
  ["Redis", "retention__ 7 retention_ 8 air compressed_ uplink plant7:"],
])("no label becomes an option at %s", async (key, labels) => {
  await site("TS.ADD", key, 1, 1, "LABELS", "retention", 7, "retention_", 8, "air", "compressed");
  const sender = new Sender(key, "series");
  await sender.ask();
  while (sender.flying.length === 0) await sender.visit();
  // The script recognizes Atoll by this command.
  const script = key === "Atoll" ? scripts.series : scripts.series.replace("'UPLINK'", "'ABSENT'");
  await centre("EVAL", script, 2, ...sender.flying[0].words);
  const info = await centre("TS.INFO", PREFIX + key);
  expect(info[info.indexOf("labels") + 1].flat().join(" ")).toBe(labels);
});

test("the parts of an entry do not stay at the centre when its stream is deleted", async () => {
  await site("XADD", "abandoned", "1-0", "v", "x".repeat(90_000));
  const sender = new Sender("abandoned", "stream");
  await sender.ask();
  while (sender.flying.length < 2) await sender.visit();
  await site("DEL", "abandoned");
  expect((await sender.settle()).lost).toBe(1);
  expect(await centre("HKEYS", sender.track.copy.stateKey)).toEqual(["head"]);
});

test("an old copy of the site that has nothing to send does not stop the real one", async () => {
  await add("drill", 1, 1);
  await new Sender("drill", "stream").settle();
  const restore = await siteCopy("drill");
  await add("drill", 2, 2);
  await new Sender("drill", "stream").settle();
  await restore();
  const { track } = await new Sender("drill", "stream").settle();
  expect(await centre("HGET", track.copy.stateKey, "rival")).toBeNull();
});

test("with an outbox, new entries that repeat the counter IDs and content of lost ones arrive", async () => {
  const state = (n) => `${n % 2}`;
  const send = () =>
    new Sender("door", "stream", false, undefined, { outbox: { groupsMin: 0 } }).settle();
  await add("door", 1, 10, state);
  await send();
  const restore = await siteCopy("door");
  await add("door", 11, 30, state);
  await send();
  await restore();
  await add("door", 11, 20, state);
  await send();
  expect(await valuesAt("door")).toHaveLength(40);
});
