/**
 * Debian's Sidekiq, Celery and RQ on the plain port of a replica, while the primary is killed. `--redis` runs them with
 * one redis-server instead, which is started again after the same time.
 *
 *     node build/run.mjs bun test/bench/job-queues.ts [--jobs 10000] [--node-timeout 5000] [--only RQ]
 *         [--fault kill|freeze|handover|outage] [--idle] [--redis] [--log]
 */
import { parseArgs } from "node:util";
import {
  type Fault,
  startShard,
  startSingleRedis,
} from "../servers/applications/queues/brokers.ts";
import { runQueue } from "../servers/applications/queues/scenario.ts";
import { queueSystems } from "../servers/applications/queues/systems.ts";

const { values } = parseArgs({
  options: {
    jobs: { type: "string", default: "10000" },
    "node-timeout": { type: "string", default: "5000" },
    fault: { type: "string", default: "kill" },
    only: { type: "string" },
    idle: { type: "boolean" },
    redis: { type: "boolean" },
    log: { type: "boolean" },
  },
});
const timeoutMs = Number(values["node-timeout"]);
const seconds = (milliseconds: number): string => `${(milliseconds / 1000).toFixed(1)} s`;

for (const system of queueSystems) {
  if ((values.only ?? system.name) !== system.name) continue;
  const broker = await (values.redis ? startSingleRedis : startShard)(
    timeoutMs,
    values.fault as Fault,
  );
  const result = await runQueue(
    system,
    broker,
    Number(values.jobs),
    values.idle ? "idle" : "busy",
  ).finally(() => broker.stop());
  if (values.log) console.log(result.workerLog);
  console.log(
    `${system.name}, ${values.jobs} jobs: served again after ${seconds(result.servedAfterMs)}, ` +
      `worker continued after ${seconds(result.resumedAfterMs)}; ${result.refused} refused, ` +
      `${result.missing.length} not run, ${result.kept} kept for later, ${result.repeated} run twice, ` +
      `${result.workerExits} exits of the worker`,
  );
}
