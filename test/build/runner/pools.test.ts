import { expect, test } from "bun:test";
import { poolOf, poolsFor } from "../../../build/runner/pools.ts";
import { WORKERS } from "../../support/run/ports.ts";

test.each([
  ["test/simulator/simulator.test.ts", "computation"],
  ["test/assembly/types/set/set.test.ts", "computation"],
  ["test/src/engine/simd.test.ts", "servers"],
  ["test/install/release.install.ts", "servers"],
  ["test/src/dashboard/page/page.browser.slow.test.ts", "servers"],
  ["test/servers/cluster/failover.test.ts", "clusters"],
  ["test/servers/sentinel/failover.slow.test.ts", "clusters"],
  ["test/src/cli/up/up.test.ts", "clusters"],
  ["test/src/box/box.slow.test.ts", "sites"],
  ["test/servers/site/site.test.ts", "sites"],
  ["test/servers/released-tools/released-tools.slow.test.ts", "sites"],
])("%s runs in the pool of %s", (file, pool) => {
  expect(poolOf(file)).toBe(pool);
});

test.each([
  [1, 2],
  [2, 3],
  [64, 4],
])("with %d cores, %d sites run at once, and each process has ports of its own", (cores, sites) => {
  const pools = poolsFor(cores);
  expect(pools.map(({ name }) => name)).toEqual(["computation", "sites", "clusters", "servers"]);
  expect(pools[1].processes).toBe(sites);
  for (const { processes } of pools) expect(processes).toBeWithin(2, WORKERS + 1);
});
