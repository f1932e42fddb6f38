/** Debian's job queues on the plain port of a replica. `test/bench/job-queues.ts` runs more jobs, and prints times. */
import { expect, test } from "bun:test";
import { existsSync } from "node:fs";
import { scaled } from "../../support/run/machine-speed.ts";
import { standIn } from "../../support/run/needs.ts";
import { type Fault, startShard } from "./queues/brokers.ts";
import { type QueueResult, runQueue } from "./queues/scenario.ts";
import { type QueueSystem, queueSystems } from "./queues/systems.ts";

const JOBS = 100;
const TIMEOUT_MS = 300_000;

async function run(
  system: QueueSystem,
  fault: Fault,
  moment: "busy" | "idle",
): Promise<QueueResult> {
  const broker = await startShard(scaled(2000), fault);
  const result = await runQueue(system, broker, JOBS, moment).finally(() => broker.stop());
  expect(result.workerLog).not.toMatch(/CROSSSLOT|MOVED|CLUSTERDOWN|READONLY/);
  return result;
}

for (const system of queueSystems) {
  if (!existsSync(system.installedFile)) {
    standIn(system.name, `no ${system.debianPackage} here`);
    continue;
  }

  test(
    `${system.name} continues when the primary is killed during its work`,
    async () => {
      const { missing, workerExits, workerLog } = await run(system, "kill", "busy");
      // Replication is asynchronous, so only the jobs from after the kill are certain.
      expect(missing.filter((number) => number >= JOBS / 2)).toEqual([]);
      expect(workerExits, workerLog).toBeLessThanOrEqual(system.endsOnLostReply ? 1 : 0);
    },
    TIMEOUT_MS,
  );

  test(
    `an idle worker of ${system.name} outlasts a long outage`,
    async () => {
      const { missing, workerExits, workerLog } = await run(system, "outage", "idle");
      expect({ missing, workerExits }, workerLog).toEqual({ missing: [], workerExits: 0 });
    },
    TIMEOUT_MS,
  );
}
