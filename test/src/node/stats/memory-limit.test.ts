/** The limit of the engine's memory: the values in INFO, and the warnings. */
import { expect, test } from "bun:test";
import { Stat } from "../../../../assembly/abi.ts";
import type { Logger } from "../../../../src/base/log.ts";
import { besideSystem, engineBudget } from "../../../../src/base/memory-shares.ts";
import type { Configuration } from "../../../../src/config/configuration.ts";
import type { Engine } from "../../../../src/engine/engine.ts";
import { type MemoryBound, MemoryWatch } from "../../../../src/node/stats/memory-limit.ts";

function fakeNode() {
  const settings = {
    maxmemory: 0,
    "maxmemory-policy": "noeviction",
    "replica-ignore-maxmemory": true,
  };
  const lines: string[] = [];
  const notices: string[] = [];
  const engine = {
    usedMemory: 0,
    hasAllAddresses: true,
    ceiling: [0, 0],
    setSetting() {},
    setCeiling(dataBytes: number, budgetBytes: number) {
      this.ceiling = [dataBytes, budgetBytes];
    },
    counters: { stat: (stat: Stat) => (stat === Stat.MemoryMax ? 1000 << 20 : 0) },
  };
  const node = {
    engine: engine as unknown as Engine,
    configuration: {
      get: (name: keyof typeof settings) => settings[name],
    } as unknown as Configuration,
    log: {
      warning: (line: string) => lines.push(line),
      notice: (line: string) => notices.push(line),
    } as unknown as Logger,
  };
  return { settings, lines, notices, engine, node };
}

test("the limit is maxmemory, but at most what the engine can hold", () => {
  const { settings, lines, node } = fakeNode();
  const watch = new MemoryWatch(node);
  for (const [configured, limit, warnings] of [
    [0, 1000 << 20, 0],
    [500 << 20, 500 << 20, 0],
    [2000 << 20, 1000 << 20, 1],
  ] as const) {
    settings.maxmemory = configured;
    expect(watch.limitBytes).toBe(limit);
    watch.checkConfigured();
    expect(lines.length).toBe(warnings);
  }
  expect(lines[0]).toStartWith("maxmemory is 1.95G, but one node can hold at most 1000.00M");
});

test("logs a warning at 90%, and the next one only after memory was freed", () => {
  const { settings, lines, engine, node } = fakeNode();
  const watch = new MemoryWatch(node);
  const at = (megabytes: number): number => {
    engine.usedMemory = megabytes << 20;
    watch.check(false);
    return lines.length;
  };
  expect([at(899), at(901), at(999), at(870), at(950)]).toEqual([0, 1, 1, 1, 1]);
  expect(lines[0]).toBe(
    "Memory is 90% full: 901.00M of the 1000.00M that one node can hold. When it is full, writes are refused.",
  );
  settings["maxmemory-policy"] = "allkeys-lru";
  expect([at(800), at(950)]).toEqual([1, 2]);
  expect(lines[1]).toEndWith("When it is full, keys are evicted (allkeys-lru).");
});

const smallCgroup: MemoryBound = { source: "cgroup", bytes: 1024 << 20, shares: 2 };

test("without maxmemory the limit follows the machine, and maxmemory replaces it", () => {
  const { settings, lines, notices, engine, node } = fakeNode();
  const watch = new MemoryWatch(node);
  watch.setBounds(smallCgroup, undefined);
  watch.checkConfigured();
  expect([watch.limitBytes >> 20, watch.limitSource]).toEqual([332, "cgroup"]);
  expect(engine.ceiling).toEqual([watch.limitBytes, 416 << 20]);
  expect(notices).toEqual([
    "maxmemory is not set. This node holds at most 332.80M, because the cgroup allows 1.00G for 2 servers.",
  ]);
  for (const megabytes of [400, 500]) {
    settings.maxmemory = megabytes << 20;
    watch.checkConfigured();
    expect([watch.limitBytes >> 20, watch.limitSource]).toEqual([megabytes, "maxmemory"]);
    expect(engine.ceiling).toEqual([0, 0]);
  }
  expect(lines).toEqual([
    expect.stringMatching(/^maxmemory is 500.00M, .* The kernel may kill this/),
  ]);
});

test("a large machine sets no limit", () => {
  const { engine, node } = fakeNode();
  const watch = new MemoryWatch(node);
  watch.setBounds({ source: "machine", bytes: 2 ** 33, shares: 1 }, undefined);
  watch.checkConfigured();
  expect([watch.limitBytes, watch.limitSource]).toEqual([1000 << 20, "engine"]);
  expect(engine.ceiling).toEqual([0, 0]);
});

test("a replica is warned that the ceiling does not protect it", () => {
  const { lines, engine, node } = fakeNode();
  const watch = new MemoryWatch(node);
  watch.setBounds(smallCgroup, undefined);
  engine.usedMemory = 300 << 20;
  watch.check(true);
  expect(lines).toEqual([
    expect.stringContaining("this replica still stores what its primary sends"),
  ]);
});

test("a replica accepts data up to the whole machine's memory, or up to a larger maxmemory", () => {
  const { settings, node } = fakeNode();
  const watch = new MemoryWatch(node);
  watch.setBounds({ source: "cgroup", bytes: 512 << 20, shares: 6 }, undefined);
  const capacities = [0, 100, 600, 2000].map((megabytes) => {
    settings.maxmemory = megabytes << 20;
    return watch.capacityBytes >> 20;
  });
  expect(capacities).toEqual([416, 416, 600, 1000]);
});

test.each([256, 430, 1024])(
  "on a machine of %i MiB, a replica accepts the data of a full primary of release 0.5.0",
  (megabytes) => {
    const watch = new MemoryWatch(fakeNode().node);
    watch.setBounds(
      { source: "machine", bytes: besideSystem(megabytes << 20), shares: 1 },
      undefined,
    );
    expect(watch.capacityBytes).toBe(engineBudget(megabytes << 20, 1));
  },
);

test("with strict overcommit, a replica accepts more than the ceiling, which a full primary has passed", () => {
  const { engine, node } = fakeNode();
  engine.hasAllAddresses = false;
  const watch = new MemoryWatch(node);
  const bound = { bytes: 2000 << 20, shares: 1 };
  watch.setBounds({ ...bound, source: "machine" }, { ...bound, source: "overcommit" });
  expect([watch.limitBytes, watch.capacityBytes]).toEqual([800 << 20, 1000 << 20]);
});

test("in a site the ceiling follows the box, but never falls below data that has fitted", () => {
  const { engine, node, settings } = fakeNode();
  const watch = new MemoryWatch(node);
  watch.setBounds({ source: "machine", bytes: 1000 << 20, shares: 4 }, undefined);
  const quarter = watch.limitBytes;
  const share = (usedBytes, shares, limitBytes, machineBytes) => {
    engine.usedMemory = usedBytes;
    watch.share({ shares, limitBytes, machineBytes }, false);
    expect(engine.ceiling[0]).toBe(watch.limitBytes);
    return watch.limitBytes;
  };
  // The files of the start.
  expect(share(quarter + 5, 4)).toBe(quarter + 5);
  const half = share(quarter, 2);
  expect(half).toBeGreaterThan(2 * quarter);
  expect(share(quarter, 2, quarter + 100)).toBe(quarter + 100);
  expect(share(quarter + 200, 2, quarter)).toBe(quarter + 100);
  const isFull = (policy, expiring, isEmpty = false) => {
    settings["maxmemory-policy"] = policy;
    Object.assign(engine, { hasExpiring: expiring > 0, isEmpty });
    return watch.isFull(0, false);
  };
  expect([isFull("noeviction", 1), isFull("volatile-lru", 0)]).toEqual([true, true]);
  expect([isFull("allkeys-lru", 0), isFull("volatile-lru", 1)]).toEqual([false, false]);
  expect(isFull("allkeys-lru", 0, true)).toBe(true);
  expect([share(quarter, 2), share(half - 9, 4)]).toEqual([half, half]);
  // The memory of deleted keys stays usable until the data fits the plan.
  expect([share(2 * quarter, 4), share(9, 4)]).toEqual([half, quarter]);
  expect(share(9, 4, undefined, 2000 << 20)).toBe(half);
});

test("the plan of a site caps maxmemory, and what one command may allocate on a larger box", () => {
  const { engine, node, settings } = fakeNode();
  settings.maxmemory = 600 << 20;
  const watch = new MemoryWatch(node);
  watch.setBounds({ source: "machine", bytes: 1024 << 20, shares: 1 }, undefined);
  watch.share({ limitBytes: 320 << 20 }, false);
  expect([watch.limitBytes, watch.isLimitedByMemory]).toEqual([320 << 20, true]);
  expect(engine.ceiling).toEqual([320 << 20, 400 << 20]);
  settings.maxmemory = 100 << 20;
  expect([watch.limitBytes, watch.isLimitedByMemory]).toEqual([100 << 20, false]);
});

test("a replica that takes over keeps all the data that it has received", () => {
  const { engine, node } = fakeNode();
  const watch = new MemoryWatch(node);
  watch.setBounds({ source: "machine", bytes: 512 << 20, shares: 1 }, undefined);
  watch.share({ limitBytes: 100 << 20 }, true);
  engine.usedMemory = 150 << 20;
  watch.share({ limitBytes: 100 << 20 }, false);
  expect(watch.limitBytes).toBe(151 << 20);
  // So does a restore of that data, which begins with a flush.
  Object.assign(engine, { usedMemory: 0, isInRestore: true });
  watch.share({ limitBytes: 100 << 20 }, false);
  expect(watch.limitBytes).toBe(151 << 20);
});

test("a cache that is above the plan does not grow by a megabyte with each start", () => {
  const { engine, node, settings } = fakeNode();
  settings["maxmemory-policy"] = "allkeys-lru";
  const watch = new MemoryWatch(node);
  watch.setBounds({ source: "machine", bytes: 512 << 20, shares: 1 }, undefined);
  engine.usedMemory = 150 << 20;
  watch.share({ limitBytes: 100 << 20 }, false);
  expect(watch.limitBytes >> 20).toBe(150);
});
