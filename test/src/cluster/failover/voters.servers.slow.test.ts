/** Two data nodes and a witness as real processes. `test/soak/witness.soak.ts` runs more rounds. */
import { expect, test } from "bun:test";
import { runWitnessKills } from "../../../servers/cluster/witness-kills.ts";

test("either data node may die, and the other serves all slots", async () => {
  expect(await runWitnessKills({ rounds: 3, seed: 3 })).toBeGreaterThan(0);
});
