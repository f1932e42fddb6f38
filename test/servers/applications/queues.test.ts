/** Debian's job queues on the plain port of a replica. `test/bench/job-queues.ts` runs more jobs, and prints times. */
import { expect, test } from "bun:test";
import { existsSync } from "node:fs";
import { standIn } from "../../support/oracle.ts";
import { startShard } from "./queues/brokers.ts";
import { runQueue } from "./queues/scenario.ts";
import { queueSystems } from "./queues/systems.ts";

const JOBS = 200;
/** Jobs that a worker had fetched, or that no replica had yet. */
const INTERRUPTED_MAX = JOBS / 4;

for (const system of queueSystems) {
  const name = `${system.name} continues after the primary is killed`;
  if (!existsSync(system.installedFile)) {
    standIn(name, `no ${system.debianPackage} here`);
    continue;
  }
  test(name, async () => {
    const broker = await startShard(2000, "kill");
    const result = await runQueue(system, broker, JOBS).finally(() => broker.stop());
    expect(result.workerLog).not.toMatch(/CROSSSLOT|MOVED|CLUSTERDOWN|READONLY/);
    expect(result.refused + result.missing.length).toBeLessThan(INTERRUPTED_MAX);
    expect(result.repeated).toBeLessThan(INTERRUPTED_MAX);
  }, 300_000);
}
