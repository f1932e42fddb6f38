/** Real boxes lose power while a replica is behind, and the box of its primary is the last one to start again. */
import { expect } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { testWithNetwork } from "../../support/faults/network.ts";
import { orSoak } from "../../support/run/effort.ts";
import { elapse } from "../../support/run/time.ts";
import { until } from "../../support/servers/server.ts";
import { ownersOf, replicasOf, SITE_TIMEOUT_MS, TestSite } from "../../support/site/site.ts";

const key = "b";
const slot = 3300;
const hasKey = ({ slots }) => slots.some(({ first, last }) => first <= slot && slot <= last);
const fileOf = ({ box, port }, name) =>
  readFileSync(join(box.directory, String(port), name), "latin1");

async function losePowerEarly(_site, primary, replica) {
  await replica.box.losePower();
  await primary.must("SET", key, "new");
  await elapse(4000);
}

async function importOverSlowLink({ network, boxes }, primary, replica) {
  network.hinder(boxes.indexOf(primary.box), [boxes.indexOf(replica.box)], {
    kilobitsPerSecond: 1000,
  });
  for (let index = 0; index < 400; index++)
    await primary.must("SET", `{${key}}${index}`, "x".repeat(10_000));
  await primary.must("SET", key, "new");
  await elapse(15_000);
}

const troubles = [
  ["has lost power 4 s earlier", losePowerEarly],
  ...orSoak([], [["has a slow link", importOverSlowLink]]),
];

for (const [name, fallBehind] of troubles) {
  testWithNetwork(
    `a replica that ${name} does not replace a primary that starts late`,
    async () => {
      // With a shorter timeout, the replica would be marked as failed, which also prevents its election.
      await using site = await TestSite.create({ nodeTimeoutMs: "default", isAsynchronous: true });
      await site.found();
      const states = await site.untilHealthy();
      const owner = ownersOf(states).find(hasKey);
      const primary = owner.node;
      const { node: replica, id: replicaId } = replicasOf(states, owner)[0];
      await primary.must("SET", key, "old");
      await primary.untilStored();
      await until(() => fileOf(replica, "nodes.conf").includes("fileFollows 1"), 30_000);

      await fallBehind(site, primary, replica);
      const voter = ownersOf(states).find(
        ({ node }) => node.box !== primary.box && node.box !== replica.box,
      ).node;
      const savedLag = new RegExp(` lagging \\S*${replicaId}`);
      await until(() => savedLag.test(fileOf(voter, "nodes.conf")), 30_000);
      await primary.must("WAITAOF", 1, 0, 0);
      await Promise.all(site.running.map((box) => box.losePower()));
      site.network.heal();
      for (const box of site.boxes) if (box !== primary.box) box.start();
      const isFailed = ({ id, flags }) => id === owner.id && flags.includes("fail");
      await site.until((now) =>
        now.some(({ node, view }) => node === replica && view.some(isFailed))
          ? undefined
          : "the replica does not miss its primary",
      );
      // An election would be over within this time.
      await elapse(3000);
      primary.box.start();
      const { node } = ownersOf(await site.untilCopied()).find(hasKey);
      expect(await node.must("GET", key)).toBe("new");
    },
    SITE_TIMEOUT_MS,
  );
}
