import { expect, test } from "bun:test";
import { sitesSearchRest, sitesSearchRetry, sitesSearchWaitMs } from "../../../src/base/limits.ts";
import { KnownSites } from "../../../src/http/known-sites.ts";
import { recordCommand } from "../../support/dashboard/site-records.ts";
import { own, Rig } from "./dashboard/support.ts";

async function start() {
  const rig = new Rig();
  const { visit } = rig.visitor();
  const fleet = await rig.client().call("site", null);
  const known = new KnownSites(rig.node, 0);
  const line = { problem: undefined, hold: undefined, requests: 0 };
  const ask = async (_address, commands) => {
    line.requests++;
    await line.hold;
    return line.problem ?? visit.ask(own, commands);
  };
  const add = (prefix) => visit.ask(own, [recordCommand(prefix)]);
  const find = (layout = "", mustSearch = false) => known.find({ ask, fleet, layout }, mustSearch);
  await add("a:");
  return { rig, line, add, find };
}

const onlyFirst = { prefixes: ["a:"], gaps: [] };

test("the keys are searched again only after a pause, and no request waits for that", async () => {
  const { rig, line, add, find } = await start();
  expect(await find()).toEqual(onlyFirst);
  await add("b:");
  line.requests = 0;
  await rig.pass(sitesSearchRest.msMin - 1);
  expect(await find()).toEqual(onlyFirst);
  expect(line.requests).toBe(0);
  await rig.pass(1);
  expect(await find()).toEqual(onlyFirst);
  await rig.pass(0);
  expect((await find()).prefixes.toSorted()).toEqual(["a:", "b:"]);
});

test("a slow search is shared, is reported as unfinished, and is followed by a longer pause", async () => {
  const { rig, line, find } = await start();
  const { promise, resolve } = Promise.withResolvers();
  line.hold = promise;
  const results = Promise.all([find(), find("", true)]);
  await rig.pass(sitesSearchWaitMs);
  for (const { gaps } of await results)
    expect(gaps).toEqual(["The search for sites has not finished yet."]);
  expect(line.requests).toBe(1);
  resolve();
  await rig.pass(sitesSearchRest.factor * sitesSearchWaitMs - 1);
  line.requests = 0;
  expect(await find()).toEqual(onlyFirst);
  expect(line.requests).toBe(0);
});

test("a failed search keeps the known sites, and is repeated soon", async () => {
  const { rig, line, find } = await start();
  await find();
  line.problem = { code: "silent", text: "It is gone." };
  expect(await find("", true)).toEqual({
    prefixes: ["a:"],
    gaps: [expect.stringContaining("It is gone")],
  });
  line.problem = undefined;
  await rig.pass(sitesSearchRetry.msMin);
  expect(await find()).toEqual(onlyFirst);
});

test("after slots have moved, the list is incomplete until the next search", async () => {
  const { rig, find } = await start();
  await find();
  expect((await find("moved")).gaps).toHaveLength(1);
  await rig.pass(sitesSearchRetry.msMin);
  expect(await find("moved")).toEqual(onlyFirst);
});
