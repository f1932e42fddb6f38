/**
 * Runs every command and every host call with little memory left, or with a refusal at any check for memory. Nothing
 * may trap, each command must get a reply, and the data set must match the journal.
 */

import { beforeAll, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { LoadStatus } from "../../assembly/abi.ts";
import { MaxMemoryPolicy, Setting } from "../../assembly/settings.ts";
import { Coverage, commandsOf } from "../compat/differential/coverage.ts";
import { generateSteps } from "../compat/differential/generate.ts";
import { spokenBy } from "../compat/differential/later/dialects.ts";
import type { Step } from "../compat/differential/step.ts";
import { type Instance, Session, startEngine } from "../support/engine/harness.ts";
import { isRefusal, type PressedEngine } from "../support/engine/little-memory.ts";
import { runWithLittleMemory } from "../support/engine/little-memory-run.ts";
import { header, loadAll, NOW, takeSnapshotBytes } from "../support/engine/rdb.ts";
import {
  type Build,
  buildNames,
  entry,
  loadBuild,
  loadBuilds,
} from "../support/engine/unit-module.ts";
import { firstOf, orSoak } from "../support/run/effort.ts";
import { seedOr } from "../support/run/seed.ts";
import { laterServers, laterTitles } from "../support/servers/later-servers.ts";

/** ATOLL_SEED repeats one seed; ATOLL_SEEDS sets how many seeds to run. */
const firstSeed = seedOr(1);
const seedCount = Number(process.env["ATOLL_SEEDS"] ?? orSoak(1, 2));
const stepCount = 1200;

beforeAll(async () => {
  await loadBuilds();
}, 120_000);

async function buildsOf(name: Build["name"]): Promise<{ pressed: Build; replica: Build }> {
  return { pressed: await loadBuild(name), replica: await loadBuild() };
}

function stepsOf(seed: number): Step[] {
  return generateSteps(seed, { count: stepCount, protocol: 2, cluster: false });
}

/** Returns steps of further seeds with commands that have not been used yet. */
function stepsMissing(coverage: Coverage): Step[] {
  const found: Step[] = [];
  const wanted = new Set(coverage.missing("data"));
  for (let seed = 1000; seed < 1100 && wanted.size > 0; seed++) {
    for (const step of stepsOf(seed)) {
      const met = commandsOf(step).filter((name) => wanted.delete(name));
      if (met.length > 0) found.push(step);
    }
  }
  return found;
}

async function runSeeds(
  name: Build["name"],
  press: (pressed: PressedEngine, at: number) => void,
): Promise<void> {
  const coverage = new Coverage();
  const called = new Set<string>();
  let refused = 0;
  for (let seed = firstSeed; seed <= firstSeed + seedCount; seed++) {
    const isLast = seed === firstSeed + seedCount;
    const steps = isLast ? stepsMissing(coverage) : stepsOf(seed);
    const builds = await buildsOf(name);
    const pressed = runWithLittleMemory({ builds, seed, steps, coverage, press });
    for (const each of pressed.called) called.add(each);
    refused += pressed.counts.refused;
  }
  expect(refused).toBeGreaterThan(seedCount * 20);
  expect(coverage.missing("data")).toEqual([]);
  const source = readFileSync(join(import.meta.dir, "../../src/engine/exports.ts"), "utf8");
  const names = [...source.matchAll(/^ {2}(\w+)\(/gm)].map(([, each]) => each as string);
  expect(names.filter((each) => !called.has(each))).toEqual([]);
}

function refuseSometimes(pressed: PressedEngine): void {
  pressed.answer(pressed.prng.chance(0.3) ? pressed.prng.below(3) : undefined);
}

test("any single allocation may fail", () => runSeeds("engine-verify", refuseSometimes), 300_000);

for (const server of firstOf(1, laterServers)) {
  test(`any single allocation may fail in the commands of ${laterTitles[server]}`, async () => {
    const later = spokenBy(server);
    const options = { count: stepCount, protocol: 2, cluster: false, mostlyLater: true } as const;
    for (let seed = firstSeed; seed < firstSeed + seedCount; seed++) {
      const pressed = runWithLittleMemory({
        builds: await buildsOf("engine-verify"),
        seed,
        steps: generateSteps(seed, { ...options, later }),
        coverage: new Coverage(),
        press: refuseSometimes,
      });
      expect(pressed.counts.refused).toBeGreaterThan(20);
    }
  }, 300_000);
}

for (const name of buildNames) {
  test(`when memory is short: ${name}`, async () => {
    const levels = [0, 0, 10_000, 100_000, 500_000, 2_000_000, 6_000_000, 20_000_000];
    await runSeeds(name, (pressed, at) => {
      if (at % 50 === 0) pressed.leave(pressed.prng.pick(levels));
    });
  }, 300_000);
}

/** Returns an engine with some keys in which only the first `count` checks for memory succeed. */
async function refusing(count: number): Promise<Instance> {
  const instance = startEngine(await loadBuild("engine-verify"));
  const session = new Session(instance);
  for (let at = 0; at < 100; at++) session.call("SET", `key${at}`, "v".repeat(100));
  entry(instance.build, "limitMemoryChecks")(count);
  return instance;
}

test("a snapshot that has begun can be loaded, whichever allocation fails", async () => {
  let begun = 0;
  for (let count = 0; count < 12; count++) {
    const instance = await refusing(count >> 1);
    const { snapshot } = instance.engine;
    // Longer than the initial capacity of a stream.
    const long = Buffer.concat([header, Buffer.from("\xfa\x01x\x80\x00\x02\x00\x00", "latin1")]);
    if (!snapshot.begin(Buffer.concat([long, Buffer.alloc(131_072, "x")]), NOW)) continue;
    // In half of the runs, memory is available again after the beginning.
    if (count % 2 === 1) entry(instance.build, "limitMemoryChecks")(0xffff_ffff);
    const parts: Buffer[] = [];
    let more = true;
    while (more) {
      more = snapshot.next(1000);
      if (!snapshot.failed) parts.push(takeSnapshotBytes(instance.engine));
    }
    const lost = snapshot.failed;
    snapshot.end();
    entry(instance.build, "limitMemoryChecks")(0xffff_ffff);
    begun++;
    expect(lost).toBe(false);
    expect(loadAll(instance.engine, Buffer.concat(parts))).toBe(LoadStatus.Done);
  }
  expect(begun).toBe(10);
});

test("keys are evicted even without memory for the list of candidates", async () => {
  for (const policy of [MaxMemoryPolicy.AllKeysLru, MaxMemoryPolicy.AllKeysLfu]) {
    const { engine } = await refusing(0);
    engine.setSetting(Setting.MaxMemoryPolicy, policy);
    engine.setSetting(Setting.MaxMemory, 1);
    engine.evictMore(NOW);
    expect(engine.keyCount(0)).toBeLessThan(100);
  }
});

test("a write that fails for lack of memory leaves no key", async () => {
  const writes = [
    ["SETRANGE", "new", "5000", "v"],
    ["SETBIT", "new", "50000", "1"],
    ["BITFIELD", "new", "SET", "u8", "50000", "1"],
    ["APPEND", "new", "v".repeat(5000)],
    ["PFADD", "new", "a"],
    ["COPY", "key1", "new"],
  ];
  for (let count = 0; count < 6; count++) {
    const instance = await refusing(count);
    entry(instance.build, "limitMemoryChecks")(0xffff_ffff);
    const session = new Session(instance);
    for (const write of writes) {
      entry(instance.build, "limitMemoryChecks")(count);
      const isRefused = isRefusal(session.call(...write));
      expect([count, write[0], instance.engine.keyCount(0)]).toEqual([
        count,
        write[0],
        isRefused ? 100 : 101,
      ]);
      entry(instance.build, "limitMemoryChecks")(0xffff_ffff);
      session.call("DEL", "new");
    }
  }
});
