/**
 * Tests that a site last run by an earlier release starts under this release with all its state. `record.ts` wrote the
 * fixtures. The soak also reshapes each site.
 */
import { expect, test } from "bun:test";
import { isSoak } from "../../support/run/effort.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { until } from "../../support/servers/server.ts";
import { untilAccepted } from "../../support/site/advice.ts";
import { ownersOf, SITE_TIMEOUT_MS, TestSite } from "../../support/site/site.ts";
import type { TestBox } from "../../support/site/site-box.ts";
import { boxesOf, termOf } from "./boxes.ts";
import { keysOf } from "./contents.ts";
import { Fixture, movePorts, RELEASES } from "./fixture.ts";

/** No box may count as failed because the machine is busy: roles would change. */
const NODE_TIMEOUT_MS = scaled(60_000);

async function hasLoaded(box: TestBox): Promise<boolean> {
  const info = await box.nodes[0]?.must("INFO", "persistence").catch(() => "");
  return /^loading:0/m.test(`${info}`);
}

async function unpack(fixture: Fixture, name: string, site: TestSite): Promise<void> {
  const { port, hosts } = fixture.expected.sites[name];
  // The record of a box has the names of the boxes, and the files of a node have their addresses.
  const move = (text: string, path: string): string =>
    movePorts(text, port, site.port).replace(/127\.0\.0\.\d+/g, (host) => {
      const box = site.boxes[hosts.indexOf(host)];
      return box?.[path.includes("atoll-box.") ? "name" : "host"] ?? host;
    });
  for (const [at, box] of site.boxes.entries()) {
    await fixture.unpack(`${name}-${at}`, box.setup.home, move);
  }
}

async function open(fixture: Fixture, name: string): Promise<void> {
  const { args, shared, term, boxes } = fixture.expected.sites[name];
  const options = { args, boxes: boxes.length, nodeTimeoutMs: NODE_TIMEOUT_MS };
  await using site = await TestSite.create(options);
  await unpack(fixture, name, site);
  // A durable primary that still loads its files when both replicas are ready lets one of them take over.
  const first = site.box(boxes.findIndex(({ nodes }) => nodes[0].place.includes("myself,master")));
  const preallocates = async () =>
    (await Bun.file(`${first.directory}/atoll-box.json`).json()).record.site.preallocates;
  const preallocated = await preallocates();
  const setAside = setAsideIn(site);
  first.start();
  if (term !== undefined)
    await until(
      () => hasLoaded(first),
      site.waitMs,
      () => `the load\n${site.history}`,
    );
  for (const box of site.boxes) if (box !== first) box.start();
  await (boxes.length > 1 ? site.untilHealthy() : site.untilOutlook(/^healthy/));

  expect(await boxesOf(site)).toEqual(boxes);
  if (shared !== undefined) expect(await site.boxes.at(-1)!.must("config", "show")).toBe(shared);
  expect(await preallocates()).toBe(preallocated);
  // Each start of a primary begins a new term.
  if (term !== undefined) expect(await termOf(site)).toBeGreaterThan(term);
  expect(setAsideIn(site)).toContainValues(setAside);
  if (setAside.length > 0) expect(await first.must("status")).toContain("set-aside");
  // The site of 0.1.0 was stored without TLS.
  expect(`${await site.members[0]!.must("INFO", "cluster")}`).toContain("cluster_site_tls:yes");
}

function setAsideIn({ directory }: TestSite): string[] {
  return [...new Bun.Glob("*/atoll-data/set-aside/*/*").scanSync(directory)].sort();
}

async function dataOf(site: TestSite) {
  const owners = ownersOf(await site.untilHealthy());
  return Object.assign({}, ...(await Promise.all(owners.map(({ node }) => keysOf(node)))));
}

/** A durable site of three boxes has only one possible shape. */
async function reshape(fixture: Fixture, name: string): Promise<void> {
  const { args, term, boxes } = fixture.expected.sites[name];
  await using site = await TestSite.create({ args, nodeTimeoutMs: scaled(2500) });
  await unpack(fixture, name, site);
  await site.found();
  const shards = ownersOf(await site.untilHealthy()).length === 1 ? 3 : 1;
  const words = ["reshape", "--shards", `${shards}`, "--yes"];
  if (term === undefined) {
    await untilAccepted(site.box(0), ...words);
    expect(ownersOf(await site.untilHealthy())).toHaveLength(shards);
  } else {
    const refusal = { code: 1, text: expect.stringContaining("this site is durable") };
    expect(await site.box(0).run(...words)).toEqual(refusal);
  }
  const recorded = boxes.flatMap(({ nodes }) => nodes.map(({ keys }) => keys));
  expect(await dataOf(site)).toEqual(Object.assign({}, ...recorded));
}

for (const release of RELEASES) {
  const fixture = await Fixture.read(release);
  for (const name of Object.keys(fixture.expected.sites ?? {})) {
    // The sites start one after another, because a primary that starts late on a busy machine is replaced.
    test(
      `the ${name} site of release ${release} keeps its IDs, roles, keys, settings and users`,
      () => open(fixture, name),
      SITE_TIMEOUT_MS,
    );
    if (isSoak && fixture.expected.sites[name].boxes.length > 1) {
      test(
        `the ${name} site of release ${release} keeps its keys through atoll reshape`,
        () => reshape(fixture, name),
        SITE_TIMEOUT_MS,
      );
    }
  }
}
