/** Outages of real boxes, which an operator ends with only `atoll status`, `atoll recover` and their instructions. */

import { describe, expect, test } from "bun:test";
import { renameSync } from "node:fs";
import { testWithNetwork } from "../../support/faults/network.ts";
import { advised } from "../../support/health/remedies.ts";
import { orSoak } from "../../support/run/effort.ts";
import { elapse } from "../../support/run/time.ts";
import { until } from "../../support/servers/server.ts";
import { follow } from "../../support/site/advice.ts";
import { ownersOf, SITE_TIMEOUT_MS, TestSite } from "../../support/site/site.ts";
import { untilStatus } from "./scenarios.ts";

/** One key in each third of the slots. */
const slotsByKey = { b: 3300, c: 7365, a: 15_495 };
const allKeys = Object.keys(slotsByKey);

async function ownerOf(site, key) {
  const hasKey = ({ first, last }) => first <= slotsByKey[key] && slotsByKey[key] <= last;
  return ownersOf(await site.untilServed()).find(({ slots }) => slots.some(hasKey)).node;
}

async function foundWithKeys(site, replicas = 1) {
  await site.found();
  for (const key of allKeys) {
    const owner = await ownerOf(site, key);
    await owner.must("SET", key, "old");
    await owner.must("WAITAOF", 1, replicas, 0);
  }
}

async function keptKeys(site) {
  const kept = [];
  for (const key of allKeys)
    if ((await (await ownerOf(site, key)).must("GET", key)) === "old") kept.push(key);
  return kept;
}

function recover(box, ...rest) {
  return runAdvice(box, ["atoll recover"], ...rest);
}

async function runAdvice(box, [command], words, code, ...parts) {
  const run = await box.run(...command.split(" ").slice(1), ...words);
  for (const part of parts) expect(run.text).toMatch(part);
  expect(run.code, run.text).toBe(code);
  return run.text;
}

function replace(box) {
  renameSync(box.directory, `${box.directory}.old`);
  box.start();
}

function bringBack(box) {
  box.emptyDisk();
  renameSync(`${box.directory}.old`, box.directory);
  box.start();
}

/** Without pauses, a recovery begins as soon as the new boxes appear. */
function untilWaiting(box) {
  return untilStatus(box, /(?:is empty, and waits to join.*){2}/s, 60_000, until);
}

describe("a site", () => {
  test(
    "two boxes are gone for good, and one of them returns after it was given up",
    async () => {
      await using site = await TestSite.create();
      await foundWithKeys(site);
      const [survivor, ...lost] = site.boxes;
      const login = [survivor.nodes[0].address, "--secret-file", "site.key"];
      await survivor.must("backup", ...login, "saved");
      await Promise.all(lost.map((box) => box.losePower()));
      const [verdict] = await untilStatus(survivor, /^down: .*atoll recover.*/m);
      const command = advised("recover-majority", verdict);
      expect(advised("use-a-box", await recover(survivor, login, 1))).toEqual(command);
      const preview = await runAdvice(
        survivor,
        command,
        ["--yes"],
        1,
        "changed nothing",
        /What to do: .*start an empty box/,
      );
      const [announced, first, last] = /All keys in .*\((\d+)–(\d+)\)/.exec(preview);

      expect(advised("replace-lost-boxes", preview)).toEqual(["atoll up"]);
      for (const box of lost) replace(box);
      await untilWaiting(lost[0]);
      expect(advised("recover-again", preview)).toEqual(command);
      const outcome = await runAdvice(
        lost[0],
        command,
        ["--yes"],
        0,
        announced,
        "cannot reach",
        /atoll restore.*\nhealthy\n$/s,
      );
      const promised = allKeys.filter(
        (key) => slotsByKey[key] < Number(first) || slotsByKey[key] > Number(last),
      );
      expect(promised).toHaveLength(2);
      expect(await keptKeys(site)).toEqual(promised);

      const [restore, number, keys] = advised("restore-keys", outcome);
      const missing = allKeys.find((key) => !promised.includes(key));
      await follow(survivor, restore, ...login, "saved", number, "1", keys, missing, "--yes");
      expect(await keptKeys(site)).toEqual(allKeys);
      await (await ownerOf(site, missing)).must("DEL", missing);

      const [returned] = lost;
      await returned.must("down");
      await until(() => !returned.isRunning, 30_000);
      bringBack(returned);
      await until(
        () => !returned.isRunning,
        60_000,
        () => site.history,
      );
      await recover(returned, [], 1, "no longer a member");
      expect(await keptKeys(site)).toEqual(promised);
    },
    SITE_TIMEOUT_MS,
  );

  test(
    "the primary is gone, and the replica beside the witness is behind",
    async () => {
      await using site = await TestSite.create({ args: ["--shards", "1"], isAsynchronous: true });
      const witness = site.box(2);
      witness.args = [...witness.args, "--witness"];
      await foundWithKeys(site);
      const primary = await ownerOf(site, "a");
      const behind = site.boxes.find((box) => box !== primary.box);
      await behind.losePower();
      await primary.must("SET", "a", "newer".repeat(2000));
      // A replica counts as current until it is two seconds behind.
      await elapse(4000);
      await primary.box.losePower();
      await recover(behind, [], 1, "Start it", "--join");
      behind.start();
      const [verdict] = await untilStatus(behind, /^down: .*was not elected.*atoll recover.*/m);
      await recover(
        witness,
        ["--dry-run"],
        1,
        `Start ${primary.box.name}`,
        /with 3 keys.*lacks at least [\d.]+ KiB/,
      );
      await runAdvice(
        behind,
        advised("recover-give-up", verdict),
        ["--yes"],
        2,
        "cannot reach the old primary",
        `What to do: Bring back ${primary.box.name}`,
      );
      primary.box.start();
      await untilStatus(behind, /replica of/);
      await recover(behind, [], 0, "changed nothing");
      expect(await keptKeys(site)).toEqual(allKeys);

      // With two copies, no majority can settle a difference.
      const owner = await ownerOf(site, "a");
      const diverge = async () => {
        await owner.must(
          "EVAL",
          "redis.set_repl(redis.REPL_NONE) redis.call('SET', KEYS[1], 1)",
          1,
          "a",
        );
        await behind.run("verify");
        await untilStatus(behind, /same data/);
      };
      await diverge();
      const versions = await recover(
        behind,
        ["--yes"],
        2,
        '"a" in database 0',
        /What to do: .*--keep/,
      );
      const [readOnly, verify] = advised("merge-versions", versions);
      const replica = site.members.find((node) => node !== owner && node.box !== witness);
      const [, value] = await replica.mustAll([[readOnly], ["GET", "a"]]);
      await owner.must("SET", "a", value);
      await follow(behind, verify);
      await site.untilHealthy();

      await diverge();
      const [option] = advised("keep-version", versions);
      const keep = option.replace("HOST:PORT", /(\S+) \(replica/.exec(versions)[1]).split(" ");
      await recover(behind, ["--yes", ...keep], 0);
      expect(await keptKeys(site)).toEqual(allKeys);
    },
    SITE_TIMEOUT_MS,
  );

  test.each(orSoak(["replica"], ["replica", "primary"]))(
    "a durable site has lost all but a %s",
    async (role) => {
      await using site = await TestSite.create({ args: ["--durable"] });
      await foundWithKeys(site, 2);
      const primary = await ownerOf(site, "a");
      const survivor = site.boxes.find((box) => (box === primary.box) === (role === "primary"));
      const lost = site.boxes.filter((box) => box !== survivor);
      await Promise.all(lost.map((box) => box.losePower()));
      // From the first moment on, no reply may advise a recovery and deny that one is possible.
      const advisesRecovery = async () => {
        const { text } = await survivor.run("status", "--json");
        if (!text.includes("atoll recover")) return false;
        expect(JSON.parse(text).recoverable, text).toBe(true);
        return true;
      };
      await until(advisesRecovery, 90_000);
      await recover(
        survivor,
        ["--yes"],
        1,
        "even confirmed ones",
        /What to do: .*start an empty box/,
      );
      for (const box of lost) replace(box);
      await untilWaiting(survivor);
      if (role === "primary") {
        // The operator sees the loss, and puts the old cards back instead.
        await recover(survivor, [], 1, "even confirmed ones", "changed nothing");
        await Promise.all(lost.map((box) => box.losePower()));
        for (const box of lost) bringBack(box);
        await site.untilHealthy();
        expect(await keptKeys(site)).toEqual(allKeys);
        await Promise.all(lost.map((box) => box.losePower()));
        for (const box of lost) replace(box);
        await untilWaiting(survivor);
      }
      await recover(survivor, ["--yes"], 0, /even confirmed ones.*with 3 keys/);
      expect(await keptKeys(site)).toEqual(allKeys);
    },
    SITE_TIMEOUT_MS,
  );

  testWithNetwork(
    "all boxes have new addresses",
    async () => {
      await using site = await TestSite.create();
      const listAddresses = () => {
        for (const box of site.boxes)
          box.args = box.args.with(1, site.boxes.map(({ host }) => host).join());
      };
      listAddresses();
      await foundWithKeys(site);
      await Promise.all(site.boxes.map((box) => box.losePower()));
      site.move(new Map(site.boxes.map((box, index) => [box, index + 5])));
      for (const box of site.boxes) box.start();
      await untilStatus(site.box(0), /^down: .*atoll recover/m);
      const text = await recover(
        site.box(0),
        ["--yes"],
        1,
        "changed nothing",
        /What to do: .*new addresses in --join/,
      );

      const [down, option] = advised("use-new-addresses", text);
      expect(site.box(0).args[0]).toBe(option);
      await Promise.all(site.boxes.map((box) => follow(box, down)));
      await until(() => site.running.length === 0, 30_000);
      listAddresses();
      for (const box of site.boxes) box.start();
      await untilStatus(site.box(0), /(?:Atoll \d.*){3}/s);
      await recover(site.box(0), ["--yes"], 0, "changed nothing");
      expect(await keptKeys(site)).toEqual(allKeys);
    },
    SITE_TIMEOUT_MS,
  );
});
