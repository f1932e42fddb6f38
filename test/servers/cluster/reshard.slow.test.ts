/** Slots move while clients write. `test/soak/reshard.soak.ts` moves more of them. */
import { orSoak } from "../../support/run/effort.ts";
import { testWithRedis } from "../../support/servers/oracle.ts";
import { reshardings, runResharding } from "./resharding.ts";

for (const each of reshardings) {
  testWithRedis(
    `reshard and rebalance under load: ${each.name}`,
    () => runResharding(each, { slots: orSoak(40, 250), weight: orSoak(0.008, 0.05) }),
    300_000,
  );
}
