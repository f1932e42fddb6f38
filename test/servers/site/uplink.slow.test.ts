/** A site sends its streams and series to a centre, whatever happens to the box that does so. */

import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Cluster } from "ioredis";
import { atollVersion } from "../../../src/base/version.ts";
import { splitArguments } from "../../../src/config/quoting.ts";
import { readUplinkInfo } from "../../../src/resp/uplink-info.ts";
import { orSoak } from "../../support/run/effort.ts";
import { freePorts } from "../../support/run/ports.ts";
import { outputOf } from "../../support/run/programs.ts";
import { pace } from "../../support/run/time.ts";
import { startServer, until } from "../../support/servers/server.ts";
import { ownersOf, SITE_TIMEOUT_MS, TestSite } from "../../support/site/site.ts";
import { untilSite } from "../../support/tools/site-records.ts";
import { untilTool } from "../../support/tools/status.ts";
import { untilStatus } from "./scenarios.ts";

const PASSWORD = "the-word-of-plant-7";
const names = [..."abcdef"];

async function apply(site: TestSite, ...lines: string[]) {
  const [box] = site.running;
  writeFileSync(join(box.setup.home, "shared.conf"), lines.join("\n"));
  await box.must("config", "apply", "shared.conf");
}

function untilNodesSay(site: TestSite, state: string | undefined): Promise<void> {
  const agree = async () => {
    const infos = await Promise.all(site.runningMembers.map((node) => node.must("INFO", "uplink")));
    return (
      infos.every((info) => readUplinkInfo(info)?.state === state) || pace(100).then(() => false)
    );
  };
  return until(agree, 60_000, () => `${state} on all nodes\n${site.history}`);
}

/** Moves most slots of one shard away. The keeper then evens the shards out, which moves slots again. */
async function moveSlots(site: TestSite): Promise<void> {
  const [giver, taker] = ownersOf(await site.untilHealthy());
  const { first, last } = giver.slots[0];
  await giver.node.must("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", first, last - 1, "NODE", taker.id);
  await until(
    () => site.steps.some((step) => /slots/.test(step)),
    60_000,
    () => site.history,
  );
}

for (const isDurable of [true, false]) {
  test(
    `all arrives through an outage of the centre and the loss of a box, ${isDurable ? "once in a durable site" : "and while slots move"}`,
    async () => {
      await using site = await TestSite.create({ args: isDurable ? ["--durable"] : [] });
      const host = site.network?.address(-1) ?? "127.0.0.1";
      const args = [
        "--bind",
        "127.0.0.1",
        ...(site.network ? [host] : []),
        "--protected-mode",
        "no",
        "--appendonly",
        "yes",
      ];
      const centre = await startServer({ args });
      await using _centre = { [Symbol.asyncDispose]: () => centre.stop() };
      const atCentre = await centre.connect();
      const setUser = (...rules: string[]) => atCentre.must("ACL", "SETUSER", "plant7", ...rules);
      await setUser("on", `>${PASSWORD}`, "~plant7:*", "+@all", "-@admin");
      const httpPort = site.network ? 9121 : freePorts(20);
      for (const box of site.boxes)
        box.args.push(
          "--",
          "--http-port",
          `${httpPort}`,
          "--http-bind",
          box.host,
          "--http-auth",
          "none",
        );
      await site.found();
      const seeds = site.running.map((box) => ({ host: box.host, port: site.port }));
      const client = new Cluster(seeds, { redisOptions: { password: site.box(0).password } });
      using _client = { [Symbol.dispose]: () => client.disconnect() };
      client.on("error", () => undefined);

      const passwordFile = join(site.directory, "centre.password");
      await apply(
        site,
        `uplink-target redis://${host}:${centre.port}`,
        "uplink-user plant7",
        "uplink-keys events:* readings:*",
        "uplink-prefix plant7:",
        "uplink-interval 200ms",
        `uplink-send-health ${isDurable ? "yes" : "no"}`,
        `uplink-password-file ${passwordFile}`,
      );
      await untilStatus(site, /^Uplink .*; stopped for .*password file/m);
      writeFileSync(passwordFile, `${PASSWORD}\n`, { mode: 0o600 });

      let isLoaded = true;
      let written = 0;
      const write = (name: string) => [
        client.xadd(`events:${name}`, "*", "number", written),
        client.call("TS.ADD", `readings:${name}`, written + 1, written, "ON_DUPLICATE", "LAST"),
      ];
      const load = (async () => {
        for (; isLoaded; written++, await pace(orSoak(200, 2)))
          await Promise.allSettled(names.flatMap(write));
      })();
      using _load = { [Symbol.dispose]: () => (isLoaded = false) };
      const untilMoreArrives = async () => {
        const lengths = () =>
          Promise.all(names.map((name) => atCentre.must("XLEN", `plant7:events:${name}`)));
        const before = await lengths();
        const hasGrown = async () =>
          (await lengths()).every((length, at) => length > before[at]) ||
          pace(100).then(() => false);
        await until(hasGrown, 90_000, () => `more entries\n${site.history}`);
      };
      await untilMoreArrives();
      await untilSite(centre.port, { release: isDurable ? atollVersion : null });

      await setUser("off");
      await atCentre.must("CLIENT", "KILL", "USER", "plant7");
      const [, runnerName] = await untilStatus(
        site,
        /^Uplink +to \S+ from ([^;]+); offline for .*WRONGPASS.* waiting/m,
      );
      await untilNodesSay(site, "offline");
      await site.untilHealthy();
      const shown = [
        await site.box(1).must("status", "--strict"),
        await site.box(1).must("config", "show"),
      ];
      expect(shown[1]).toContain('uplink-keys "events:* readings:*"');
      const commandLines = await outputOf(["ps", "-eww", "-o", "args"]);
      expect(commandLines.split(`//${host}:${centre.port} `)).toHaveLength(2);
      const url = `http://${site.box(2).host}:${httpPort}/metrics`;
      const metrics = await outputOf(["curl", "-sS", "--noproxy", "*", url]);
      expect(metrics).toContain('atoll_uplink_state{state="offline"} 1');
      expect(metrics).toMatch(/^atoll_uplink_failure.*WRONGPASS/m);
      shown.push(metrics, commandLines, await site.members[0].must("INFO"));
      await setUser("on");
      await untilMoreArrives();

      const runner = site.boxes.find(({ name }) => name === runnerName)!;
      await runner.kill();
      await untilMoreArrives();
      if (isDurable) {
        const hasCause = async () =>
          (await untilSite(centre.port, {})).causes.includes("box-missing");
        await untilTool(hasCause, 90_000);
        const report = await atCentre.must("HGET", "plant7:atoll-uplink:status", "report");
        expect(report).not.toContain(runner.host);
      }
      runner.start();
      if (!isDurable) await moveSlots(site);
      await site.untilHealthy();
      await untilMoreArrives();
      isLoaded = false;
      await load;

      for (const name of names) {
        const entries = await client.xrange(`events:${name}`, "-", "+");
        const samples = await client.call("TS.RANGE", `readings:${name}`, "-", "+");
        const read = () =>
          Promise.all([
            atCentre.must("XRANGE", `plant7:events:${name}`, "-", "+"),
            atCentre.must("TS.RANGE", `plant7:readings:${name}`, "-", "+"),
          ]);
        // Without the mode, the centre may also have what the site has lost, and an entry twice.
        const isWhole = async () => {
          const [sentEntries, sentSamples] = await read();
          const lacks = (own, sent) =>
            !new Set(own.map(String)).isSubsetOf(new Set(sent.map(String)));
          const fields = (list) => list.map(([, values]) => values);
          return !lacks(fields(entries), fields(sentEntries)) && !lacks(samples, sentSamples);
        };
        await until(isWhole, 60_000, () => `all of ${name}\n${site.history}`);
        if (isDurable) expect(await read()).toEqual([entries, samples]);
      }
      await untilStatus(site, /^Uplink .*; current; 12 keys$/m);
      expect(shown.join() + site.history).not.toContain(PASSWORD);

      const box = site.box(0);
      await box.must("config", "set", "uplink-outbox", "yes", "--yes");
      await box.must("config", "set", "uplink-outbox-groups", "0", "--yes");
      const blocker = await client.xadd("events:a", "*", ...Array(8000).fill("x"));
      await until(async () => (await client.xlen("events:a")) === 1, 60_000);
      expect(await box.must("uplink", "skip", "--yes")).toContain(`events:a: the entry ${blocker}`);
      await until(async () => (await client.xlen("events:a")) === 0, 60_000);
      const advice = (await box.run("uplink", "remove")).text.trim().split("\n");
      const [unset, remove] = advice.slice(-2).map((line) => splitArguments(line).slice(1));
      await box.must(...unset, "--yes");
      await untilNodesSay(site, undefined);
      await until(async () => !(await atCentre.must("CLIENT", "LIST")).includes("user=plant7"));
      expect((await site.box(0).run("status")).text).not.toContain("Uplink");
      expect(await box.must(...remove, "--yes")).toContain("Removed the checkpoints from 12 keys");
      expect(await atCentre.must("KEYS", "*atoll-uplink*")).toEqual([]);
      expect(await client.xinfo("GROUPS", "events:a")).toEqual([]);
    },
    SITE_TIMEOUT_MS,
  );
}
