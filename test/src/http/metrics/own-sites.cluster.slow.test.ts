/** A centre with two primaries and a replica. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { DashboardCluster } from "../../../support/dashboard/dashboard.ts";
import { recordCommand } from "../../../support/dashboard/site-records.ts";
import { outputOf } from "../../../support/run/programs.ts";
import { atollCommand, until } from "../../../support/servers/server.ts";

const prefixes = Array.from({ length: 1000 }, (_, at) => `plant${at}:`).sort();
let centre: DashboardCluster;

beforeAll(async () => {
  const atollArgs = ["--http-sites-metrics", "yes"];
  centre = await DashboardCluster.start({
    kinds: ["atoll", "atoll", "atoll"],
    primaries: 2,
    atollArgs,
    hasLoad: false,
  });
  const commands = prefixes.map((prefix) => recordCommand(prefix));
  await centre.client().call("run", [{ target: "*", commands }]);
});

afterAll(() => centre.stop());

const pageOf = async (index) =>
  (await fetch(`http://127.0.0.1:${centre.httpPort(index)}/metrics`)).text();
const listAt = (index) => centre.client(index).call("sites", { mustSearch: false });

async function expectEachOnce(primaries: number[], replica: number) {
  let pages: string[] = [];
  await until(async () => {
    pages = await Promise.all(primaries.map(pageOf));
    return pages.every((page) => page.includes("\natoll_centre_sites_complete 1"));
  }, 60_000);
  expect(
    pages
      .join()
      .match(/(?<=heard_age_seconds\{prefix=")[^"]+/g)
      ?.sort(),
  ).toEqual(prefixes);
  await until(async () => !(await pageOf(replica)).includes("atoll_centre"));
  let list = await listAt(replica);
  await until(async () => {
    list = await listAt(replica);
    return list.gaps.length === 0;
  }, 60_000);
  expect(list.sites.map(({ prefix }) => prefix)).toEqual(prefixes);
}

test("each site is in the metrics of one primary, and in the dashboard of a replica", () =>
  expectEachOnce([0, 1], 2));

test("that still holds after slots have moved", async () => {
  const [from, to] = await Promise.all(
    [0, 1].map((at) => centre.member(at).must("CLUSTER", "MYID")),
  );
  const options =
    `--cluster-from ${from} --cluster-to ${to} --cluster-slots 100 --cluster-yes`.split(" ");
  await outputOf([
    ...atollCommand(),
    "cluster",
    "reshard",
    `127.0.0.1:${centre.member(0).port}`,
    ...options,
  ]);
  await expectEachOnce([0, 1], 2);
});

test("that still holds after a failover", async () => {
  await centre.member(2).must("CLUSTER", "FAILOVER");
  await expectEachOnce([2, 1], 0);
});

test("the dashboard names a primary whose sites it cannot read", async () => {
  await centre.member(1).must("ACL", "SETUSER", "default", "resetkeys");
  const { sites, gaps } = await listAt(0);
  expect(gaps.join()).toContain(`:${centre.member(1).port}`);
  expect(sites.length).toBeWithin(1, prefixes.length);
});
