import { expect, spyOn, test } from "bun:test";
import { checkLayout, sameShards, withSteadyShards } from "../../../src/backup/restore-layout.ts";
import * as shards from "../../../src/backup/shards.ts";

/** A site whose keeper reports these states one after the other, and then stays in the last one. */
function siteWith(states, health = "healthy") {
  const info = () =>
    `# Cluster\r\ncluster_keeper_state:${states.length > 1 ? states.shift() : states[0]}\r\ncluster_site_health:${health}\r\n`;
  const tool = {
    say() {},
    tryCall: async () => ({ text: info() }),
    checkCluster: async () => false,
  };
  const find = spyOn(shards, "findShards").mockImplementation(async () => [
    { info: info(), node: { slots: new Set([site.slot]) } },
  ]);
  const site = { tool, slot: 0, [Symbol.dispose]: () => find.mockRestore() };
  return site;
}

test.each([
  [
    "waits until the keeper is done",
    ["working", "waiting", "working", "idle"],
    "healthy",
    undefined,
    "idle",
  ],
  ["does not wait for a missing box", ["waiting", "idle"], "at-risk", undefined, "waiting"],
  ["does not wait for ever", ["working"], "healthy", 1, "working"],
])("a restore %s", async (_, states, health, waitMs, expected) => {
  using site = siteWith(states, health);
  expect(await withSteadyShards(site.tool, {}, async ([{ info }]) => info, waitMs)).toContain(
    expected,
  );
});

test.each([
  [2, "restored"],
  [3, "Slots have moved"],
])("a restore whose slots move %d times ends with: %s", async (moves, outcome) => {
  using site = siteWith(["healthy"]);
  const restore = async (planned) => {
    if (site.slot < moves) site.slot++;
    await sameShards(site.tool, {}, planned);
    return "restored";
  };
  expect(await withSteadyShards(site.tool, {}, restore).catch(String)).toContain(outcome);
});

test("a failed check of the cluster is repeated only if the keeper is at work", async () => {
  using site = siteWith(["healthy", "working", "healthy"]);
  const check = spyOn(site.tool, "checkCluster");
  const outcome = withSteadyShards(site.tool, {}, (planned) => checkLayout(site.tool, planned));
  expect(await outcome.catch(String)).toContain("atoll cluster fix");
  expect(check).toHaveBeenCalledTimes(2);
});
