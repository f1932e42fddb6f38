/** Real boxes fail and return while clients write. */
import { expect, test } from "bun:test";
import { RespClient } from "../../support/clients/resp-client.ts";
import { testWithNetwork } from "../../support/faults/network.ts";
import { orSoak } from "../../support/run/effort.ts";
import { until } from "../../support/servers/server.ts";
import { sharedSite } from "../../support/site/shared-site.ts";
import { ownersOf, replicasOf, SITE_TIMEOUT_MS, TestSite } from "../../support/site/site.ts";
import { ConfirmedWrites } from "../../support/workloads/confirmed-writes.ts";
import { underLoad, untilMoreWrites } from "./scenarios.ts";

/** The second box is killed, and the others lose power. The soak takes all three, whatever `indexes` says. */
async function failInTurn(
  site: TestSite,
  indexes: readonly number[],
  meanwhile = async (): Promise<void> => {},
): Promise<void> {
  await underLoad(site, 1, async (writes) => {
    for (const index of orSoak(indexes, [0, 1, 2])) {
      const box = site.box(index);
      await (index === 1 ? box.kill() : box.losePower());
      await site.untilServed();
      await site.untilOutlook(new RegExp(`2 of 3 boxes; ${box.name} `));
      await meanwhile();
      box.start();
      await site.untilHealthy();
      await untilMoreWrites(writes);
    }
  });
}

test(
  "two boxes and a witness: a box with data fails, and then the witness",
  async () => {
    await using site = await TestSite.create();
    const witness = site.box(2);
    witness.args = [...witness.args, "--witness"];
    await site.found();
    await failInTurn(site, [0, 2]);
    expect(await Promise.all(witness.nodes.map((node) => node.must("DBSIZE")))).toEqual([0]);
  },
  SITE_TIMEOUT_MS,
);

testWithNetwork(
  "one shard: the plain port of each box serves, whichever box fails",
  async () => {
    await using site = await TestSite.create({ args: ["--shards", "1", "--plain-port", "6379"] });
    await site.found();
    let count = 0;
    const primary = site.boxes.indexOf(ownersOf(await site.untilServed())[0].node.box);
    await failInTurn(site, [(primary + 1) % 3, primary], async () => {
      for (const { host, password } of site.running) {
        const client = await RespClient.connect({ host, port: 6379 });
        await client.must("AUTH", password);
        count++;
        await until(
          async () => (await client.call("MSET", "a", count, "b", count)) === "OK",
          30_000,
        );
        expect(await client.call("MGET", "a", "b")).toEqual([`${count}`, `${count}`]);
        client.close();
      }
    });
  },
  SITE_TIMEOUT_MS,
);

/** Writes keys, and returns when all nodes have them in files that a restart would load. */
async function writeToFiles(site: TestSite): Promise<ConfirmedWrites> {
  const writes = new ConfirmedWrites(site);
  await untilMoreWrites(writes);
  await writes.stop();
  for (const { node } of ownersOf(await site.poll())) {
    await node.must("FUNCTION", "FLUSH");
    await node.untilStored();
  }
  return writes;
}

const onSite = sharedSite(() => TestSite.create());

test(
  "a box that has failed gets its primary back",
  onSite(async (site) => {
    // `site.test.ts` kills a box.
    await failInTurn(site, [0]);
  }),
  SITE_TIMEOUT_MS,
);

testWithNetwork(
  "all lose power, and return with other addresses under the same names",
  onSite(async (site) => {
    // In the first round, two boxes swap their addresses, and the third gets a new one.
    for (const places of [
      [1, 0, 4],
      ...orSoak(
        [],
        [
          [5, 6, 7],
          [7, 5, 6],
        ],
      ),
    ]) {
      await site.reset();
      const writes = await writeToFiles(site);
      await Promise.all(site.boxes.map((box) => box.losePower()));
      site.move(new Map(places.map((place, index) => [site.box(index), place])));
      // The name server has lost power, too.
      site.writeHosts(false);
      for (const box of site.boxes) box.start();
      await site.untilOutlook(/1 of 3 boxes/);
      site.writeHosts();
      const states = await site.untilHealthy();
      await writes.expectKept(`at ${places}`);
      for (const { view } of states) {
        const addresses = view.map(({ id, host }) => `${id} ${host}`);
        expect(addresses.sort()).toEqual(states.map(({ id, node }) => `${id} ${node.host}`).sort());
      }
    }
  }),
  SITE_TIMEOUT_MS,
);

test(
  "all lose power, and one does not return: the others serve all keys",
  onSite(async (site) => {
    const writes = await writeToFiles(site);
    await Promise.all(site.boxes.map((box) => box.losePower()));
    for (const box of site.boxes.slice(1)) box.start();
    await site.untilServed();
    await writes.expectKept("two of three");
    site.box(0).start();
    await site.untilHealthy();
    await writes.expectKept("all three");
  }),
  SITE_TIMEOUT_MS,
);

test(
  "a box that returns at once with an empty disk takes the place of its nodes",
  onSite(async (site) => {
    await underLoad(site, 1, async () => {
      for (const box of site.boxes.slice(0, orSoak(1, 2))) {
        await box.kill();
        box.emptyDisk();
        box.start();
        expect(await site.untilHealthy()).toHaveLength(6);
      }
    });
  }),
  SITE_TIMEOUT_MS,
);

test(
  "a silent box is not forgotten, until an operator gives it up",
  async () => {
    // The node counts need a new site. After earlier failures, a box may keep a spare node.
    await using site = await TestSite.create({ boxes: 4 });
    await site.found();
    const first = site.box(0);
    const lost = site.box(2);
    const spare = site.box(3);
    const ids = lost.nodes.map(({ id }) => id);
    await underLoad(site, 1, async () => {
      await lost.losePower();
      await site.untilServed();
      const states = await site.until((now) =>
        ownersOf(now).every((owner) => replicasOf(now, owner).length > 0)
          ? undefined
          : "a replica is missing",
      );
      for (const { view } of states.filter(({ node }) => node.port === site.port)) {
        expect(view.map(({ id }) => id)).toEqual(expect.arrayContaining(ids));
      }
      const refusal = await first.run("leave", "--box", lost.name);
      expect([refusal.code, refusal.text]).toEqual([
        1,
        expect.stringContaining("another box join"),
      ]);
      spare.start();
      await site.untilOutlook(/3 of 4 boxes/);
      await first.must("leave", "--box", lost.name);
      expect(await site.untilHealthy()).toHaveLength(6);

      lost.start();
      await until(
        () => !lost.isRunning,
        60_000,
        () => `the end of\n${lost.history}`,
      );
      expect(await site.untilHealthy()).toHaveLength(6);
    });
  },
  SITE_TIMEOUT_MS,
);
