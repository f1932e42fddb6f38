/**
 * One test for each way in which a box can be neither on nor off. `BadDays` checks in each that the site serves, loses
 * at most 2 s of writes, lets no key expire early, and becomes healthy again.
 */

import { expect } from "bun:test";
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync, rmSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { replicaWaitMsMax } from "../../../src/cluster/limits.ts";
import { infoText } from "../../../src/resp/info-fields.ts";
import { testSeed } from "../../support/seed.ts";
import { until } from "../../support/server.ts";
import { ownersOf, replicasOf, SITE_TIMEOUT_MS, type TestSiteOptions } from "../../support/site.ts";
import type { BoxNode } from "../../support/site-box.ts";
import { elapse } from "../../support/time.ts";
import { testWithWeather } from "../../support/weather.ts";
import { BadDays, soakSite } from "./bad-days.ts";
import { folderOf, halveLastFile, type Scene } from "./faults.ts";

const nodesConf = (node) => readFileSync(join(folderOf(node), "nodes.conf"), "latin1");
const runInFolder = (node, script) => execFileSync("sh", ["-c", script], { cwd: folderOf(node) });
const untilLoaded = (node) => until(() => node.must("PING").then(Boolean, () => false), 60_000);

/** For a test that stops the whole site, and checks the data by itself. */
function testRestart(name, body, options = { nodeTimeoutMs: 2000 }) {
  const run = async () => {
    await using days = await BadDays.create(testSeed, options);
    await days.site.found();
    await body(days.site);
  };
  testWithWeather(name, run, SITE_TIMEOUT_MS);
}

function testSite(
  name: string,
  body: (days: BadDays) => Promise<void>,
  options: TestSiteOptions = {},
): void {
  const run = async (): Promise<void> => {
    await using days = await BadDays.create(testSeed, options);
    await days.found();
    await body(days);
  };
  testWithWeather(name, run, SITE_TIMEOUT_MS);
}

/** Waits until the other boxes name the victim as a risk, and have all primaries. */
function untilUnfit({ site, victim: { box } }: Scene): Promise<unknown> {
  return site.until((states) => {
    const others = states.filter(({ node }) => node.box !== box);
    if (ownersOf(others).length < 3) return `${box.name} has a primary`;
    const isNamed = others.every(({ verdict }) => verdict.match(`^at-risk .*${box.name}`));
    return isNamed ? undefined : `${box.name} is not named`;
  });
}

testSite("a box with a wrong clock is named, has no primary, and deletes no key", async (days) => {
  for (const fault of ["clock-jump", "boot-next-year", "boot-in-1970"] as const)
    await days.strike(fault, { meanwhile: untilUnfit });
});

testSite("a copy behind a broken link does not count, and another is made", async (days) => {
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
  { nodeTimeoutMs: "default" },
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
    for (const machine of machines) machine.limitMemory(160 * 2 ** 20);
    await days.found();
    const value = "x".repeat(100_000);
    const before = await memoryOf(site.members[0]!);
    expect(before.ceiling).toBeLessThan(80 * 2 ** 20);
    for (const { node } of ownersOf(await site.look())) {
      // It refuses the keys of other shards.
      for (let key = 0; (await memoryOf(node)).used < 0.7 * before.ceiling; key++)
        await node
          .must("SET", key, value)
          .catch((error) => expect(error.message).toStartWith("MOVED"));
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
    for (const { node } of ownersOf(await site.look())) {
      const { used, ceiling } = await memoryOf(node);
      expect(ceiling).toBeGreaterThan(used);
    }
  },
  SITE_TIMEOUT_MS,
);

testSite("a box with a bad disk loses its primary, and gets it back", async (days) => {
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

testSite("a primary leaves a full disk although its box's process is dead", async (days) => {
  const machine = days.machines[0]!;
  await machine.box.killAlone();
  machine.disk.fill();
  await days.untilServed([machine]);
  machine.disk.makeRoom();
  await days.recover();
});

testSite("a box with a damaged file gets its data from the others", async (days) => {
  for (const fault of [
    "damaged-aof",
    "short-aof-after-stop",
    "damaged-nodes-conf",
    "empty-box-file",
  ] as const)
    await days.strike(fault);
});

testSite(
  "after a power cut of all, no primary with less data overwrites its replica",
  async (days) => {
    const { site, machines } = days;
    const owners = ownersOf(await site.look());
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
    for (const key of keys) expect(await ask("GET", key)).toBe(key);
  },
  { nodeTimeoutMs: 2000 },
);

for (const shards of ["1", "3"]) {
  testRestart(
    `after an orderly stop of all, a backup wins and damaged files do not, with --shards ${shards}`,
    async (site) => {
      const keys = Array.from({ length: 60 }, (_, index) => `kept${index}`);
      const askAll = async (command: string, ...rest: string[]) => {
        const [owner] = ownersOf(await site.untilCopied(true));
        // A healthy site may still give each box its primary back.
        const ask = (node: BoxNode, key: string): Promise<unknown> =>
          node.must(command, key, ...rest).catch((error) => {
            const target = /^MOVED \d+ (.*)/.exec(error.message)?.[1];
            if (target === undefined) throw error;
            return ask(site.members.find(({ address }) => address === target)!, key);
          });
        const replies = [];
        for (const key of keys) replies.push(await ask(owner.node, key));
        return new Set(replies);
      };
      const whileStopped = async (
        change: (node: BoxNode, isPrimary: boolean) => void,
        lateMs = 0,
      ) => {
        const nodes = site.members;
        // Otherwise the roles would change while the boxes stop.
        for (const node of nodes)
          await node.must("CONFIG", "SET", "shutdown-on-sigterm", "default");
        await Promise.all(site.boxes.map((box) => box.must("down")));
        await until(() => site.running.length === 0);
        for (const node of nodes) {
          change(node, nodesConf(node).includes("myself,master"));
          node.disconnect();
        }
        for (const box of site.boxes.slice(1)) box.start();
        await elapse(lateMs);
        site.box(0).start();
      };
      const setNodeTimeout = (ms: number) => {
        for (const box of site.boxes)
          box.args = box.args.with(box.args.indexOf("--node-timeout") + 1, `${ms}`);
      };
      const copy = (node: BoxNode, from: string, to: string) =>
        execFileSync("cp", ["-a", `${from}/.`, to], { cwd: folderOf(node) });

      await askAll("SET", "old");
      await whileStopped((node) => copy(node, "appendonlydir", "backup"));
      await askAll("SET", "new");
      // The late box counts as failed by then.
      await whileStopped((node, isPrimary) => isPrimary && halveLastFile(node), 4000);
      expect(await askAll("GET")).toEqual(new Set(["new"]));
      // A primary that starts later than this is replaced, and its files do not count.
      setNodeTimeout(5000);
      await whileStopped((node, isPrimary) => isPrimary && copy(node, "backup", "appendonlydir"));
      setNodeTimeout(1000);
      expect(await askAll("GET")).toEqual(new Set(["old"]));

      for (const damage of [
        "rm -r appendonlydir",
        "truncate -s 20 dump.rdb && cd appendonlydir && truncate -s $(head -1 *.manifest | wc -c) *.manifest",
        "truncate -s 0 appendonlydir/*.base.rdb",
      ]) {
        // This leaves the old value in dump.rdb and in the base, and only the rest in the last file.
        for (const node of site.members) await node.must("SAVE");
        const [before] = await askAll("GET");
        await askAll("APPEND", "+");
        await whileStopped((node, isPrimary) => isPrimary && runInFolder(node, damage));
        expect([damage, await askAll("GET")]).toEqual([damage, new Set([`${before}+`])]);
      }
    },
    { args: ["--shards", shards] },
  );
}

for (const [story, isOrderly] of [
  ["a stop, and a crash at the next start", true],
  ["a power failure", false],
]) {
  testRestart(
    `a primary that knows of its loss waits for a slow box, after ${story}`,
    async (site) => {
      const states = await site.untilHealthy();
      // The tag "b" has slot 3300.
      const ownerIn = (some) => ownersOf(some).find(({ slots }) => slots[0].first === 0);
      const { node } = ownerIn(states);
      const late = replicasOf(states, ownerIn(states))[0].node.box;
      await node.must("SET", "{b}kept", "x".repeat(99_999));
      await node.untilStored();
      for (const each of site.members)
        await each.must("CONFIG", "SET", "shutdown-on-sigterm", "default");
      await Promise.all(site.boxes.map((box) => (isOrderly ? box.must("down") : box.losePower())));
      await until(() => site.running.length === 0, 60_000);
      if (isOrderly) {
        halveLastFile(node);
        node.box.start();
        for (const each of node.box.nodes) {
          await untilLoaded(each);
          await until(() => !nodesConf(each).includes("stoppedWith"), 60_000);
        }
        await node.box.kill();
      } else runInFolder(node, "truncate -s 0 appendonlydir/*.incr.aof");
      for (const box of site.boxes) if (box !== late) box.start();
      await untilLoaded(node);
      await elapse(replicaWaitMsMax + 1000);
      late.start();
      expect(await ownerIn(await site.untilHealthy()).node.must("STRLEN", "{b}kept")).toBe(99_999);
      await until(() => !nodesConf(node).includes("stoppedInDoubt"), 30_000);
    },
  );
}

testRestart(
  "if no voter can load its files, the site names the command that keeps all keys",
  async (site) => {
    const ask = async (states, ...words) => {
      const replies = await Promise.allSettled(
        ownersOf(states).map(({ node }) => node.must(...words)),
      );
      return replies.find(({ status }) => status === "fulfilled")?.value;
    };
    // One for each shard.
    const keys = ["{a}kept", "{b}kept", "{c}kept"];
    for (const key of keys)
      await until(async () => (await ask(await site.look(), "SET", key, key)) === "OK", 30_000);
    for (const { node } of ownersOf(await site.untilCopied(true))) await node.untilStored();
    await Promise.all(site.boxes.map((box) => box.losePower()));
    for (const box of site.boxes) {
      runInFolder(box.nodes[0], "truncate -s 0 appendonlydir/*.base.rdb");
      box.start();
    }
    const isAdvised = ({ verdict }) => /^down .*CLUSTER FAILOVER TAKEOVER/.test(verdict);
    const replicas = await site.until((states) =>
      states.filter(isAdvised).length >= 3 ? undefined : "no advice",
    );
    for (const { node, primaryId } of replicas)
      if (primaryId !== undefined) await node.must("CLUSTER", "FAILOVER", "TAKEOVER");
    const states = await site.untilHealthy();
    for (const key of keys) expect(await ask(states, "GET", key)).toBe(key);
  },
);

testRestart(
  "a damaged primary loses to the one that it has replaced, also after short starts",
  async (site) => {
    const keys = Array.from({ length: 60 }, (_, index) => `kept${index}`);
    const stop = async (box) => {
      await box.must("down");
      await until(() => !box.isRunning, 60_000);
    };
    for (const [damage, hasShortStarts] of [
      ["rm -r appendonlydir", false],
      ["truncate -s 0 appendonlydir/*.incr.aof", true],
    ]) {
      const owners = ownersOf(await site.untilHealthy());
      for (const key of keys)
        await Promise.allSettled(owners.map(({ node }) => node.must("SET", key, damage)));
      await site.untilCopied(true);
      for (const box of site.boxes) await stop(box);
      for (const node of site.members)
        if (/myself,master.* \d+-\d+/.test(nodesConf(node))) runInFolder(node, damage);
      for (const box of hasShortStarts ? site.boxes : []) {
        box.start();
        for (const node of box.nodes) await untilLoaded(node);
        await stop(box);
      }
      for (const box of site.boxes) box.start();
      const next = ownersOf(await site.untilHealthy());
      for (const key of keys) {
        const replies = await Promise.allSettled(next.map(({ node }) => node.must("GET", key)));
        expect(replies.map(({ value }) => value)).toContain(damage);
      }
    }
  },
);

testRestart(
  "a primary that has served without its replica keeps those writes at the next start",
  async (site) => {
    const states = await site.untilHealthy();
    const owner = await Promise.any(
      ownersOf(states).map((each) =>
        each.node.must("SET", "k", "x".repeat(99_999)).then(() => each),
      ),
    );
    const [replica] = replicasOf(states, owner);
    await site.untilCopied(true);
    await Promise.all(site.boxes.map((box) => box.kill()));
    runInFolder(owner.node, "truncate -s 9999 appendonlydir/*.incr.aof");
    for (const box of site.boxes) if (box !== replica.node.box) box.start();
    await until(() => owner.node.must("SET", "k", "new").then(Boolean, () => false), 60_000);
    // Without this record, the outcome would depend on how soon the replica calls.
    const history = infoText(await owner.node.must("INFO", "replication"), "master_replid");
    expect(nodesConf(owner.node)).toContain(`sharedHistory ${history}`);
    await Promise.all(site.running.map((box) => box.kill()));
    for (const box of site.boxes) box.start();
    const owners = ownersOf(await site.untilHealthy());
    expect(await Promise.any(owners.map(({ node }) => node.must("STRLEN", "k")))).toBe(3);
  },
);

testSite("the box with two of three primaries may fail", async (days) => {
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

for (const shards of [1, 3]) {
  testWithWeather(
    `a few random faults, with --shards ${shards}`,
    async () => {
      const lines: string[] = [];
      const site = { args: ["--shards", String(shards)] };
      const print = (line: string) => void lines.push(line);
      expect(
        await soakSite({ seed: testSeed + shards, count: 3, site, print }),
        lines.join("\n"),
      ).toBe(0);
    },
    SITE_TIMEOUT_MS,
  );
}
