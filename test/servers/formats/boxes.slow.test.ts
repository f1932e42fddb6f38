/**
 * Tests that a site last run by an earlier release starts under this release with all its state. `record.ts` wrote the
 * fixtures.
 */
import { expect, test } from "bun:test";
import { scaled } from "../../support/run/machine-speed.ts";
import { until } from "../../support/servers/server.ts";
import { SITE_TIMEOUT_MS, TestSite } from "../../support/site/site.ts";
import type { TestBox } from "../../support/site/site-box.ts";
import { boxesOf, termOf } from "./boxes.ts";
import { Fixture, movePorts, RELEASES } from "./fixture.ts";

/** No box may count as failed because the machine is busy: roles would change. */
const NODE_TIMEOUT_MS = scaled(60_000);

async function hasLoaded(box: TestBox): Promise<boolean> {
  const info = await box.nodes[0]?.must("INFO", "persistence").catch(() => "");
  return /^loading:0/m.test(`${info}`);
}

async function open(fixture: Fixture, name: string): Promise<void> {
  const { port, hosts, args, shared, term, boxes } = fixture.expected.sites[name];
  await using site = await TestSite.create({ args, nodeTimeoutMs: NODE_TIMEOUT_MS });
  // The record of a box has the names of the boxes, and the files of a node have their addresses.
  const move = (text: string, path: string): string =>
    movePorts(text, port, site.port).replace(/127\.0\.0\.\d+/g, (host) => {
      const box = site.boxes[hosts.indexOf(host)];
      return box?.[path.endsWith("atoll-box.json") ? "name" : "host"] ?? host;
    });
  for (const [at, box] of site.boxes.entries()) {
    await fixture.unpack(`${name}-${at}`, box.setup.home, move);
  }
  // A durable primary that still loads its files when both replicas are ready lets one of them take over.
  const first = site.box(boxes.findIndex(({ nodes }) => nodes[0].place.includes("myself,master")));
  first.start();
  if (term !== undefined)
    await until(
      () => hasLoaded(first),
      site.waitMs,
      () => `the load\n${site.history}`,
    );
  for (const box of site.boxes) if (box !== first) box.start();
  await site.untilHealthy();

  expect(await boxesOf(site)).toEqual(boxes);
  if (shared !== undefined) expect(await site.box(2).must("config", "show")).toBe(shared);
  // Each start of a primary begins a new term.
  if (term !== undefined) expect(await termOf(site)).toBeGreaterThan(term);
  // A site of 0.1.0 switches to TLS now.
  const isEncrypted = async () =>
    `${await site.members[0]!.must("INFO", "cluster")}`.includes("cluster_site_tls:yes");
  await until(isEncrypted, site.waitMs, () => `TLS\n${site.history}`);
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
  }
}
