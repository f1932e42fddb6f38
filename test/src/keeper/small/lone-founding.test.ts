import { expect, test } from "bun:test";
import { Keeper } from "../../../../src/keeper/core.ts";
import { listeningMs } from "../../../../src/keeper/limits.ts";
import { answer, derivedSettings, emptyReport, siteOf, usual } from "../sites.ts";

const pair = { list: ["a:7000", "b:7000"] };
const found = { kind: "found" };

function waiting(changes = {}, answers = [], forMs = listeningMs) {
  const settings = {
    ...derivedSettings,
    list: ["a:7000"],
    port: 7000,
    shape: {},
    nodeTimeoutMs: 1000,
    ...changes,
  };
  const keeper = new Keeper(settings, "a", undefined);
  for (const nowMs of [0, forMs])
    keeper.round([answer(keeper.report(), "a:7000"), ...answers], nowMs);
  return keeper;
}

test("a single box waits for the command, which works once", () => {
  const keeper = waiting();
  expect(keeper.record).toBeUndefined();
  expect(keeper.outlook.text).toEndWith("run atoll found");
  expect(keeper.outlook.text).toContain("start the other boxes of that site");
  expect(keeper.submit(found).effects[0].record.site.shape).toEqual({ shards: 1 });
  expect(keeper.submit(found).refusal).toContain("already");
});

test.each([
  ["still listening", {}, [], listeningMs - 1],
  ["may hold a site", pair, [{ contact: "b:7000", silence: "does not answer" }], listeningMs],
  ["belongs to a site", pair, [answer(emptyReport("b", { appliesTo: "site" }))], listeningMs],
  ["must come first", pair, [answer(emptyReport("b", { list: ["b:7000"] }))], listeningMs],
  ["hold the data of a site", { former: { siteId: "site", nodeCount: 1 } }, [], listeningMs],
  ["a witness", { isWitness: true }, [], listeningMs],
  ["without --replicas", { shape: { replicas: 1 } }, [], listeningMs],
  ["without --shards", { shape: { shards: 3 } }, [], listeningMs],
])("it is refused: %s", (reason, changes, answers, forMs) => {
  expect(waiting(changes, answers, forMs).submit(found).refusal).toContain(reason);
});

test("a new site is durable, unless a setting says otherwise", () => {
  const modeOf = (changes) => {
    const { isDurable, isDurableByDefault } = waiting(changes).submit(found).effects[0].record.site;
    return [isDurable, isDurableByDefault];
  };
  const ownSettings = [{ name: "maxmemory-policy", value: "allkeys-lru" }];
  expect(modeOf({})).toEqual([true, true]);
  expect(modeOf({ ownSettings })).toEqual([undefined, undefined]);
  expect(modeOf({ ownSettings, wantsDurable: true })).toEqual([true, undefined]);
});

test("a box that lists only itself calls its old site back, and founds no other", () => {
  const keeper = waiting();
  keeper.onCall(emptyReport("b", { site: siteOf(usual) }), "10.0.0.2", listeningMs);
  expect(keeper.contacts()).toContain("10.0.0.2:7000");
  expect(keeper.submit(found).refusal).toContain("has called from 10.0.0.2");
});

test("a box founds no site while one of an older release calls it", () => {
  const keeper = waiting();
  keeper.onRefusedCall("10.0.0.2", listeningMs);
  expect(keeper.submit(found).refusal).toContain("has called from 10.0.0.2");
});
