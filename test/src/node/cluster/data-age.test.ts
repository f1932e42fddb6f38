import { expect, test } from "bun:test";
import { ClusterQueries } from "../../../../src/cluster/commands/queries.ts";
import { ClusterRuntime } from "../../../../src/node/cluster/cluster.ts";
import { DataAge } from "../../../../src/node/cluster/data-age.ts";

test("only a long absence is saved, once, and it outlasts a restart that touches the files", () => {
  const saves = [];
  const age = new DataAge(undefined, 1000, (ms) => saves.push(ms));
  age.tick(5000, undefined);
  expect(age.seconds(5000)).toBe(4);
  age.tick(6000, 6000);
  expect(age.seconds(7000)).toBeUndefined();
  expect(saves).toHaveLength(0);
  for (const nowMs of [70_000, 80_000]) age.tick(nowMs, undefined);
  expect(saves).toEqual([6000]);

  const restarted = new DataAge(6000, 90_000, (ms) => saves.push(ms));
  expect(restarted.seconds(96_000)).toBe(90);
  restarted.tick(97_000, 97_000);
  expect(saves).toStrictEqual([6000, undefined]);
});

test("the age is unknown without files, and under a clock that was set back", () => {
  for (const filesMs of [undefined, 9000])
    expect(new DataAge(undefined, filesMs, () => {}).seconds(5000)).toBeUndefined();
});

test.each([
  [99, 29],
  [100, undefined],
])("a linked replica at offset %d of 100 has the age %p", (offset, seconds) => {
  const offsetSamples = [0, 10_000].map((atMs) => ({ atMs, offset: 100 }));
  const primary = { offsetSamples, dataReceivedMs: 10_000 };
  const { isLagging } = new ClusterQueries({
    myself: { primary },
    facts: { offset },
    nowMs: 30_000,
  });
  const dataAge = new DataAge(undefined, 1000, () => {});
  const clock = { nowMs: () => 30_000, wallMs: (ms) => ms };
  ClusterRuntime.prototype.tickDataAge.call({
    dataAge,
    node: { clock, replication: { linkUp: true, lastContactMs: 10_000 } },
    core: { queries: { state: "ok", isPrimary: false, isLagging } },
  });
  expect(dataAge.seconds(30_000)).toBe(seconds);
});
