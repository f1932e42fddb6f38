/** Moves 4000 slots by `reshard`, and others by `rebalance`, while clients write: see `test/servers/cluster/resharding.ts`. */
import { reshardings, runResharding } from "../servers/cluster/resharding.ts";
import { testWithRedis } from "../support/servers/oracle.ts";

for (const each of reshardings) {
  testWithRedis(
    `reshard and rebalance of thousands of slots: ${each.name}`,
    () => runResharding(each, { slots: 4000, weight: 0.5 }),
    30 * 60_000,
  );
}
