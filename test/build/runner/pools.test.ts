import { expect, test } from "bun:test";
import { poolOf, stagesFor } from "../../../build/runner/pools.ts";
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

test.each([1, 2, 3, 4, 64])(
  "with %d cores, few sites run at once, and no two processes share ports",
  (cores) => {
    const stages = stagesFor(cores);
    expect(stages.map((pools) => pools.map(({ name }) => name))).toEqual([
      ["computation"],
      ["servers"],
      ["sites", "clusters"],
    ]);
    expect(stages[2][0].processes).toBe(cores <= 2 ? 2 : 3);
    for (const pools of stages) {
      const workers = pools.flatMap(({ processes, workerOffset }) =>
        Array.from({ length: processes }, (_, index) => (workerOffset + index + 1) % WORKERS),
      );
      expect(new Set(workers).size).toBe(workers.length);
    }
  },
);
