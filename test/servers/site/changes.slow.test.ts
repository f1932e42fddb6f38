/** An operator changes a site of real boxes while clients write. No write may be lost, confirmed or not. */

import { expect, test } from "bun:test";
import { readFileSync, readlinkSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../../build/tools.ts";
import { countOf } from "../../../src/keeper/ranges.ts";
import { RespClient } from "../../support/clients/resp-client.ts";
import { isSoak } from "../../support/run/effort.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { elapse, pace } from "../../support/run/time.ts";
import { until } from "../../support/servers/server.ts";
import { sharedSite } from "../../support/site/shared-site.ts";
import { ownersOf, SITE_TIMEOUT_MS, TestSite } from "../../support/site/site.ts";
import type { NodeState } from "../../support/site/site-box.ts";
import { replaceAndRestart, underLoad, untilStatus, withReplicasWatched } from "./scenarios.ts";

/** More than the keeper waits after a change, with the node timeout of these tests. */
const STEADY_MS = scaled(4000);

function expectShares(states: readonly NodeState[], count: number): void {
  const shares = ownersOf(states).map(({ slots }) => (countOf(slots) * count) / 16_384);
  expect(shares.map((share) => Math.abs(share - 1) <= 0.02)).toEqual(Array(count).fill(true));
  expect(states).toHaveLength(2 * count);
}

const roles = (states: readonly NodeState[]) =>
  states.map(({ id, primaryId, epoch }) => [id, primaryId, epoch]);

test(
  "a healthy site takes no step, nor does a paused one",
  async () => {
    await using site = await TestSite.create({ boxes: 4 });
    const plainPort = site.port + 10;
    // Founders with a plain port would choose one shard, and the fourth box would then get no slots.
    await site.found();
    await Promise.all(site.running.map((box) => box.kill()));
    for (const box of site.boxes) box.args = [...box.args, "--plain-port", String(plainPort)];
    await site.found();
    const steps = site.steps;
    const before = await site.poll();
    await elapse(STEADY_MS);
    expect(site.steps).toEqual(steps);

    const pauser = site.box(1).nodes[1]!;
    await pauser.must("CONFIG", "SET", "cluster-keeper-paused", "yes");
    await site.untilOutlook(/^paused/);
    site.box(3).start();
    await site.untilOutlook(/^paused/);
    await elapse(STEADY_MS);
    expect(site.steps).toEqual(steps);
    expect(ownersOf(await site.poll()).map(({ slots }) => slots)).toEqual(
      ownersOf(before).map(({ slots }) => slots),
    );
    // The new box has no slots yet, and serves all the same.
    const { host, password } = site.box(3);
    const client = await RespClient.connect({ host, port: plainPort });
    await client.must("AUTH", password);
    expect(await client.call("MSET", "a", 1, "b", 2)).toBe("OK");
    client.close();
    await pauser.must("CONFIG", "SET", "cluster-keeper-paused", "no");
    expectShares(await site.untilHealthy(), 4);
  },
  SITE_TIMEOUT_MS,
);

// Only the last test starts the fourth box.
const onSite = sharedSite(() => TestSite.create({ boxes: 4, nodeTimeoutMs: scaled(2000) }));

test(
  "the secret is changed box by box, without a failover; then the executable, with atoll restart",
  onSite(async (site) => {
    const old = site.secret;
    const next = site.newSecret();
    const steps = site.steps;
    const before = await site.poll();
    await underLoad(site, 0, async () => {
      for (const secrets of [[old, next], [next]]) {
        for (const box of site.boxes) {
          box.writeSecrets(...secrets);
          // The box's own process looks at the file in each round.
          if (box.isRunning) await elapse(1500);
          const wanted = `bus_secrets:${secrets.length}`;
          for (const node of box.nodes) {
            const info = () => node.must("CLUSTER", "INFO").then(String, String);
            await until(async () => (await info()).includes(wanted), 60_000);
          }
          if (box !== site.box(1)) continue;
          const trouble = secrets.includes(old) ? "lacks a" : "still accepts the old";
          await untilStatus(site, new RegExp(`at risk.* ${site.box(2).name} ${trouble} secret`));
        }
        await site.untilHealthy();
        const status = await site.box(0).must("status");
        expect(status.includes("both the old and the new secret")).toBe(secrets.includes(old));
        expect(status).toContain("run on one machine");
      }
    });
    expect(roles(await site.untilHealthy())).toEqual(roles(before));
    expect(site.steps).toEqual(steps);

    // The new connections after each restart need the new secret.
    await underLoad(site, 0, (writes) => replaceAndRestart(site, site.program, writes));
    const pids = site.running.map(({ pid }) => pid);
    for (const node of site.members) pids.push(await node.pid());
    expect(pids.map((pid) => readlinkSync(`/proc/${pid}/exe`))).toEqual(
      Array(9).fill(site.program),
    );
  }),
  SITE_TIMEOUT_MS,
);

/** Returns the different replies that new connections to all nodes get for this password. */
async function loginsWith(site: TestSite, password: string): Promise<string> {
  const replies = site.members.map(async ({ host, port }) => {
    const client = await RespClient.connect({ host, port });
    const [reply] = await client.pipeline([["AUTH", password]]).finally(() => client.close());
    return reply === "OK" ? "accepted" : "refused";
  });
  return [...new Set(await Promise.all(replies))].join();
}

test(
  "the guide's commands change the password of the user default without a failed login",
  onSite(async (site) => {
    const box = site.box(0);
    const guide = readFileSync(join(root, "docs/run/security.md"), "utf8");
    const [adding, removing] = guide.match(/(?<=```sh\n)[^`]*acl setuser default[^`]*/g);
    const address = `-h ${box.host} -p ${site.port}`;
    const run = (script: string) =>
      Bun.spawn(["sh", "-ec", script.replace("-p 7000", address)], {
        cwd: box.setup.home,
        env: { ...process.env, PATH: `${site.directory}:${process.env.PATH}` },
      }).stdout.text();
    /** Logs in with the password `used` until the script has had the `wanted` effect on the `other` one. */
    const follow = async (script: string, used: string, other: string, wanted: string) => {
      const output = run(script);
      const logins = new Set<string>();
      await until(async () => {
        const isDone = (await loginsWith(site, other)) === wanted;
        logins.add(await loginsWith(site, used));
        return isDone || pace(50).then(() => false);
      }, site.waitMs);
      expect([await output, ...logins]).toEqual(["OK\n", "accepted"]);
    };
    await follow(adding, box.password, "a-new-password", "accepted");
    await site.untilHealthy();
    await follow(removing, "a-new-password", box.password, "refused");

    await run("atoll cli -p 7000 --secret-file site.key acl setuser default nopass");
    await until(async () => (await loginsWith(site, box.password)) === "accepted", site.waitMs);
    expect(await loginsWith(site, "a-new-password")).toBe("refused");
  }),
  SITE_TIMEOUT_MS,
);

test(
  "a full cache loses its maxmemory-policy only after a confirmation",
  onSite(async (site) => {
    const box = site.box(0);
    await box.must("config", "set", "maxmemory-policy", "allkeys-lru");
    await box.must("config", "set", "maxmemory", "16mb");
    // The hash tag "06S" belongs to slot 0.
    const { node } = ownersOf(await site.untilHealthy()).find(({ slots }) => slots[0].first === 0);
    await node.mustAll(
      Array.from({ length: 400 }, (_, at) => ["SETRANGE", `{06S}${at}`, 50_000, "x"]),
    );
    await untilStatus(site, /(?:9\d|100)[.\d]* ?% full/);
    expect(await box.run("config", "unset", "maxmemory-policy")).toMatchObject({
      code: 1,
      text: expect.stringContaining("with maxmemory-policy noeviction it refuses writes"),
    });
    await box.must("config", "unset", "maxmemory", "maxmemory-policy");
  }),
  SITE_TIMEOUT_MS,
);

// In CI, a fourth box joins and leaves in `test/src/box/box.slow.test.ts`, and a full site grows in `full.slow.test.ts`.
if (isSoak)
  test(
    "a fourth box gets its share, and leaves again",
    onSite(async (site) => {
      await underLoad(site, 0, async (writes) => {
        await writes.fill(30_000);
        await withReplicasWatched(site, async () => {
          site.box(3).start();
          expectShares(await site.untilHealthy(), 4);
          await site.box(3).must("leave");
          await until(() => !site.box(3).isRunning, 30_000);
          expectShares(await site.untilHealthy(), 3);
        });
      });
    }),
    SITE_TIMEOUT_MS,
  );
