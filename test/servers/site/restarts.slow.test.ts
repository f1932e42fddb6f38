/** A whole site stops, and some of its files are damaged or restored before it starts again. */

import { expect } from "bun:test";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { replicaWaitMsMax } from "../../../src/cluster/limits.ts";
import { infoText } from "../../../src/resp/info-fields.ts";
import { orSoak } from "../../support/run/effort.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { elapse } from "../../support/run/time.ts";
import { until } from "../../support/servers/server.ts";
import { ownersOf, replicasOf } from "../../support/site/site.ts";
import type { BoxNode } from "../../support/site/site-box.ts";
import { folderOf, halveLastFile } from "./faults.ts";
import { testSite, testsOfOneSite } from "./shared-days.ts";

const nodesConf = (node) => readFileSync(join(folderOf(node), "nodes.conf"), "latin1");
const runInFolder = (node, script) => execFileSync("sh", ["-c", script], { cwd: folderOf(node) });
const untilLoaded = (node) => until(() => node.must("PING").then(Boolean, () => false), 60_000);

const patient = { nodeTimeoutMs: scaled(2000) };
const testRestart = (name, body, options = patient) => testSite(name, body, options);

// The tests below damage the files of three shards.
for (const shards of orSoak(["1"], ["1", "3"])) {
  testRestart(
    `after an orderly stop of all, a backup wins and damaged files do not, with --shards ${shards}`,
    async ({ site }) => {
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
      const damageAndChown = (node) => {
        halveLastFile(node);
        runInFolder(node, "chown -R $(id -u) . && chmod -R u+w .");
      };
      await whileStopped((node, isPrimary) => isPrimary && damageAndChown(node), scaled(4000));
      expect(await askAll("GET")).toEqual(new Set(["new"]));
      // A primary that starts later than this is replaced, and its files do not count.
      setNodeTimeout(scaled(5000));
      await whileStopped((node, isPrimary) => isPrimary && copy(node, "backup", "appendonlydir"));
      setNodeTimeout(scaled(1000));
      expect(await askAll("GET")).toEqual(new Set(["old"]));

      const emptyBase = "truncate -s 0 appendonlydir/*.base.rdb";
      const damages = [
        "rm -r appendonlydir",
        "truncate -s 20 dump.rdb && cd appendonlydir && truncate -s $(head -2 *.manifest | wc -c) *.manifest",
        emptyBase,
      ];
      // A node with an empty base file cannot start, and so cannot vote. With three shards, the first node of each box
      // votes, and timing decides which of them are primaries by now. A test below covers the loss of most voters.
      const isNeededVoter = (node: BoxNode) =>
        shards === "3" && node.box !== site.box(0) && node.port === node.box.setup.port;
      // A test below empties the base file, too.
      for (const damage of damages.slice(0, orSoak(2, 3))) {
        // This leaves the old value in dump.rdb and in the base, and only the rest in the last file.
        for (const node of site.members) await node.must("SAVE");
        const [before] = await askAll("GET");
        await askAll("APPEND", "+");
        await whileStopped((node, isPrimary) => {
          const isSpared = damage === emptyBase && isNeededVoter(node);
          if (isPrimary && !isSpared) runInFolder(node, damage);
        });
        expect([damage, await askAll("GET")]).toEqual([damage, new Set([`${before}+`])]);
      }
    },
    { args: ["--shards", shards], isAsynchronous: true },
  );
}

const testSlowBox = testsOfOneSite(patient);

for (const [story, isOrderly] of [
  ...orSoak([], [["a stop, and a crash at the next start", true]]),
  ["a power failure", false],
]) {
  testSlowBox(
    `a primary that knows of its loss waits for a slow box, after ${story}`,
    async ({ site }) => {
      const states = await site.untilHealthy();
      // The tag "b" has slot 3300.
      const ownerIn = (some) => ownersOf(some).find(({ slots }) => slots[0].first === 0);
      const { node } = ownerIn(states);
      const late = replicasOf(states, ownerIn(states))[0].node.box;
      const key = `{b}kept after ${story}`;
      await node.must("SET", key, "x".repeat(99_999));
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
      // By then the late box also counts as failed.
      await elapse(Math.max(replicaWaitMsMax, scaled(4000)) + 1000);
      late.start();
      expect(await ownerIn(await site.untilHealthy()).node.must("STRLEN", key)).toBe(99_999);
      await until(() => !nodesConf(node).includes("stoppedInDoubt"), 30_000);
    },
  );
}

const testDamage = testsOfOneSite(patient);
/** A durable shard waits for an operator if its last member is damaged. */
const testAsynchronousDamage = testsOfOneSite({ ...patient, isAsynchronous: true });

testDamage(
  "if no voter can load its files, the site names the command that keeps all keys",
  async ({ site }) => {
    const ask = async (states, ...words) => {
      const replies = await Promise.allSettled(
        ownersOf(states).map(({ node }) => node.must(...words)),
      );
      return replies.find(({ status }) => status === "fulfilled")?.value;
    };
    // One for each shard.
    const keys = ["{a}kept", "{b}kept", "{c}kept"];
    for (const key of keys)
      await until(async () => (await ask(await site.poll(), "SET", key, key)) === "OK", 30_000);
    for (const { node } of ownersOf(await site.untilCopied(true))) await node.untilStored();
    await Promise.all(site.boxes.map((box) => box.losePower()));
    for (const box of site.boxes) {
      runInFolder(box.nodes[0], "truncate -s 0 appendonlydir/*.base.rdb");
      box.start();
    }
    const isAdvised = ({ verdict }) => /^down .*could elect.*atoll recover/.test(verdict);
    await site.until((states) => (states.filter(isAdvised).length >= 3 ? undefined : "no advice"));
    expect(await site.box(0).must("recover", "--yes")).toContain("examine its damaged files");
    const states = await site.untilHealthy();
    for (const key of keys) expect(await ask(states, "GET", key)).toBe(key);
  },
);

testAsynchronousDamage(
  "a damaged primary loses to the one that it has replaced, also after short starts",
  async ({ site }) => {
    const keys = Array.from({ length: 60 }, (_, index) => `kept${index}`);
    const stop = async (box) => {
      await box.must("down");
      await until(() => !box.isRunning, 60_000);
    };
    for (const [damage, hasShortStarts] of [
      ...orSoak([], [["rm -r appendonlydir", false]]),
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
  async ({ site }) => {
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

testRestart(
  "a primary whose whole folder is an old copy loses to its replicas",
  async ({ site }) => {
    const writeAndStop = async (value) => {
      const [{ node }] = ownersOf(await site.untilHealthy());
      await node.must("SET", "kept", value);
      await node.must("WAITAOF", 1, 2, 0);
      await Promise.all(site.boxes.map((box) => box.losePower()));
      return node;
    };
    const node = await writeAndStop("old");
    // After a stop of this box alone, no other can take over.
    node.box.start();
    await untilLoaded(node);
    await node.box.must("down");
    await until(() => !node.box.isRunning, 60_000);
    runInFolder(node, "cp -a . ../../../copy");
    for (const box of site.boxes) box.start();
    await writeAndStop("new");
    runInFolder(node, "rm -r ./* && cp -a ../../../copy/. .");
    for (const box of site.boxes) box.start();
    expect(await ownersOf(await site.untilHealthy())[0].node.must("GET", "kept")).toBe("new");
  },
  { nodeTimeoutMs: scaled(2000), args: ["--shards", "1"] },
);
