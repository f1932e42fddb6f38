/** Real partitions between network namespaces. `test/soak/partitions.soak.ts` runs more of them. */
import { testWithNetwork } from "../../support/faults/network.ts";
import { type Fault, runPartitions } from "./partitions.ts";

for (const { name, fault, seed } of [
  { name: "a side with one primary", fault: "side", seed: 1 },
  { name: "a primary whose messages do not arrive", fault: "mute", seed: 1 },
] satisfies { name: string; fault: Fault; seed: number }[]) {
  testWithNetwork(`${name} is cut off from the others`, () =>
    runPartitions({ seed, faults: [fault] }),
  );
}
