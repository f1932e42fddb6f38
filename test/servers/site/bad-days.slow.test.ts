/**
 * One test for each kind of partial failure of a box. In each, `BadDays` checks that the site keeps serving, loses at
 * most 2 s of writes, lets no key expire early, and becomes healthy again.
 */

import { expect } from "bun:test";
import { readdirSync, rmSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { aofReserveBytesMax } from "../../../src/base/limits.ts";
import { infoText } from "../../../src/resp/info-fields.ts";
import { hashSlot } from "../../support/clients/hash-slot.ts";
import { orSoak } from "../../support/run/effort.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { testSeed } from "../../support/run/seed.ts";
import { elapse } from "../../support/run/time.ts";
import { ownersOf, replicasOf, SITE_TIMEOUT_MS } from "../../support/site/site.ts";
import type { BoxNode } from "../../support/site/site-box.ts";
import { testWithWeather } from "../../support/site/weather.ts";
import { BadDays, soakSite } from "./bad-days.ts";
import type { Scene } from "./faults.ts";
import { testSite, testsOfOneSite } from "./shared-days.ts";

/** Waits until the other boxes name the victim as a risk, and have all primaries. */
function untilUnfit({ site, victim: { box } }: Scene): Promise<unknown> {
  return site.until((states) => {
    const others = states.filter(({ node }) => node.box !== box);
    if (ownersOf(others).length < 3) return `${box.name} has a primary`;
    const isNamed = others.every(({ verdict }) => verdict.match(`^at-risk .*${box.name}`));
    return isNamed ? undefined : `${box.name} is not named`;
  });
}

const testNetwork = testsOfOneSite();

testNetwork("a site that is healthy on a slow network can also fail over there", async (days) => {
  const [slow, , failing] = days.machines;
  // The nodes settle, and change to short pings.
  await elapse(5000);
  slow.hinder({ kilobitsPerSecond: 250 });
  await failing.losePower();
  await days.untilServed([failing]);
  await days.recover();
});

testNetwork("a copy behind a broken link does not count, and another is made", async (days) => {
  await days.strike("link", {
    meanwhile: async ({ site, victim, partner }) => {
      await site.until((states) =>
        states.some(({ isHealthy }) => isHealthy) ? "a box says healthy" : undefined,
      );
      await site.until((states) => {
        const hasCopy = ownersOf(states).every((owner) =>
          replicasOf(states, owner).some((replica) =>
            [owner, replica].some(({ node }) => ![victim.box, partner.box].includes(node.box)),
          ),
        );
        return hasCopy ? undefined : "a shard has no copy beside the broken link";
      });
      await victim.losePower();
      await days.untilServed([victim]);
    },
  });
});

testSite(
  "a box that is cut off with its clients stops confirming writes, but not for a hiccup",
  async (days) => {
    days.clients.errors.clear();
    days.machines[0]!.cutOff();
    await elapse(1000);
    expect((await days.recover()).lost).toBe(0);
    // TCP repeats the lost pings only after a pause, and until then the lease is not renewed.
    await elapse(3000);
    expect([...days.clients.errors.values()]).toEqual([]);
    // Some writes are lost, so the clients did reach the box.
    expect((await days.strike("cut-off")).lost).toBeGreaterThan(0);
  },
  { nodeTimeoutMs: "default", isAsynchronous: true },
);

async function memoryOf(node: BoxNode): Promise<{ used: number; ceiling: number }> {
  const info = String(await node.must("INFO", "memory"));
  return {
    used: Number(infoText(info, "used_memory")),
    ceiling: Number(infoText(info, "maxmemory")),
  };
}

testWithWeather(
  "data that fitted still fits after stand-ins and a power cut",
  async () => {
    await using days = await BadDays.create(testSeed);
    const { site, machines } = days;
    for (const machine of machines) machine.pretendMemory(392 * 2 ** 20);
    await days.found();
    const value = "x".repeat(100_000);
    const before = await memoryOf(site.members[0]!);
    expect(before.ceiling).toBeLessThan(80 * 2 ** 20);
    for (const { node, slots } of ownersOf(await site.poll())) {
      // These tags are in the first, second and last third of the slots.
      const tag = ["b", "c", "a"].find((each) => hashSlot(each) >= slots[0].first);
      for (let key = 0; (await memoryOf(node)).used < 0.35 * before.ceiling; key++)
        await node.must("SET", `{${tag}}${key}`, value);
    }
    await days.recover();

    await machines[0]!.losePower();
    await site.until((states) => (states.length > 4 ? undefined : "no stand-in runs"));
    await Promise.all(machines.slice(1).map((machine) => machine.losePower()));
    days.clients.errors.clear();
    await days.recover();
    await days.untilServed([]);
    await site.untilHealthy();
    expect([...days.clients.errors.values()].filter((text) => text.includes("OOM"))).toEqual([]);
    for (const { node } of ownersOf(await site.poll())) {
      const { used, ceiling } = await memoryOf(node);
      expect(ceiling).toBeGreaterThan(used);
    }
  },
  SITE_TIMEOUT_MS,
);

const testDisks = testsOfOneSite();

testDisks("a primary leaves a full disk although its box's process is dead", async (days) => {
  const machine = days.machines[0]!;
  await machine.box.killAlone();
  machine.disk.fill();
  // A primary rightly serves until its reserved space is used up. One of these keys lies in each shard.
  const value = "x".repeat(2 * aofReserveBytesMax);
  for (const node of machine.box.nodes)
    await Promise.allSettled(
      ["a", "b", "c"].map((tag) => node.must("SET", `{${tag}}large`, value)),
    );
  await days.untilServed([machine]);
  machine.disk.makeRoom();
  await days.recover();
});

testDisks("a box with a bad disk loses its primary, and gets it back", async (days) => {
  await days.strike("disk-full", { meanwhile: untilUnfit });
  await days.site.untilHealthy();
  for (const fault of ["disk-read-only", "boot-read-only"] as const) {
    await days.strike(fault, {
      meanwhile: async (scene) => {
        await untilUnfit(scene);
        expect(scene.victim.box.isRunning, scene.victim.box.history).toBe(true);
      },
    });
  }
});

testSite(
  "a box with a damaged file gets its data from the others",
  async (days) => {
    for (const fault of [
      "damaged-aof",
      "damaged-nodes-conf",
      "empty-box-file",
      "empty-redis-conf",
      // `restarts.slow.test.ts` shortens the file after a stop, too.
      ...orSoak([], ["short-aof-after-stop"]),
    ] as const)
      await days.strike(fault);
  },
  { args: orSoak(["--shards", "1"], []) },
);

testSite(
  "after a power cut of all, no primary with less data overwrites its replica",
  async (days) => {
    const { site, machines } = days;
    const owners = ownersOf(await site.poll());
    const keys = Array.from({ length: 60 }, (_, index) => `kept${index}`);
    const ask = async (...words: string[]) => {
      const replies = await Promise.allSettled(site.members.map((node) => node.must(...words)));
      return replies.find(({ status }) => status === "fulfilled")?.value;
    };
    for (const key of keys) await ask("SET", key, key);
    for (const { node } of owners) {
      // WAITAOF counts from the connection's last write, and a refused one ends the connection.
      for (const key of keys) if (await node.must("SET", key, key).catch(() => false)) break;
      expect(await node.must("WAITAOF", "1", "1", "4000")).toEqual([1, 1]);
    }
    await Promise.all(machines.map((machine) => machine.losePower()));
    const [gone, emptied] = owners.map(({ node }) =>
      join(node.box.directory, `${node.port}`, "appendonlydir"),
    );
    rmSync(gone!, { recursive: true });
    for (const name of readdirSync(emptied!))
      if (name.includes("incr")) truncateSync(join(emptied!, name));
    await days.recover();
    await site.untilHealthy();
    for (const key of keys) expect(await ask("GET", key)).toBe(key);
  },
  { nodeTimeoutMs: scaled(2000) },
);

const testRoles = testsOfOneSite();

testRoles("the box with two of three primaries may fail", async (days) => {
  await days.strike("power", {
    meanwhile: async ({ site, victim }) => {
      // The paused keeper leaves the primaries where they are.
      const pauser = site.running[0]!.nodes[0]!;
      await pauser.must("CONFIG", "SET", "cluster-keeper-paused", "yes");
      victim.box.start();
      const boxes = ownersOf(await site.untilCopied()).map(({ node }) => node.box);
      const loaded = days.machines.find(
        ({ box }) => boxes.filter((each) => each === box).length === 2,
      )!;
      await loaded.losePower();
      await days.untilServed([loaded]);
      if (pauser.box.isRunning) await pauser.must("CONFIG", "SET", "cluster-keeper-paused", "no");
    },
  });
});

testRoles("a box with a wrong clock is named, has no primary, and deletes no key", async (days) => {
  // `encryption.slow.test.ts` has a box in 1970.
  for (const fault of ["clock-jump", "boot-next-year", ...orSoak([], ["boot-in-1970"])] as const)
    await days.strike(fault, { meanwhile: untilUnfit });
});

// The tests above have none of these faults but the delay. `npm run bad-days` has all variants.
for (const shards of orSoak([1], [1, 3])) {
  testWithWeather(
    `bad links, bad disks and frozen processes in a random order, with --shards ${shards}`,
    async () => {
      const lines: string[] = [];
      const site = { args: ["--shards", String(shards)] };
      const print = (line: string) => void lines.push(line);
      const names = [
        ...orSoak([], ["delay"]),
        "loss",
        "link-out",
        "disk-failing",
        "disk-hanging",
        "frozen-box",
        "frozen-node",
      ] as const;
      const options = { seed: testSeed + shards, count: names.length, names, site, print };
      expect(await soakSite(options), lines.join("\n")).toBe(0);
    },
    SITE_TIMEOUT_MS,
  );
}
