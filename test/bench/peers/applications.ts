/** Runs real job queue libraries as benchmark workloads, from enqueuing each job until a worker completes it. */
import { existsSync } from "node:fs";
import { QueueRun } from "../../servers/applications/queues/scenario.ts";
import { queueSystems } from "../../servers/applications/queues/systems.ts";
import { until } from "../../support/servers/server.ts";

export interface Application {
  /** Returns when that many more jobs are done. */
  run(jobs: number): Promise<void>;
  close(): Promise<unknown>;
}

const DONE_WITHIN_MS = 60_000;
const PRODUCERS = 10;

export async function openBullMq(port: number): Promise<Application> {
  const { Queue, Worker } = await import("bullmq");
  const connection = { host: "127.0.0.1", port };
  const queue = new Queue("{jobs}", { connection, defaultJobOptions: { removeOnComplete: true } });
  const worker = new Worker("{jobs}", async () => 1, { connection, concurrency: 10 });
  let open = 0;
  worker.on("completed", () => open--);
  return {
    async run(jobs) {
      open += Math.ceil(jobs / PRODUCERS) * PRODUCERS;
      for (let added = 0; added < jobs; added += PRODUCERS)
        await Promise.all(Array.from({ length: PRODUCERS }, () => queue.add("job", { added })));
      await until(() => open === 0, DONE_WITHIN_MS);
    },
    close: () => Promise.all([worker.close(), queue.close()]),
  };
}

const sidekiq = queueSystems.find(({ name }) => name === "Sidekiq")!;
export const hasSidekiq = existsSync(sidekiq.installedFile);

export async function openSidekiq(port: number): Promise<Application> {
  const queue = new QueueRun(sidekiq, port);
  queue.startWorker();
  return {
    run(jobs) {
      // The file is read again and again, which would slow down the server with the longest warm-up.
      queue.forgetDone();
      queue.enqueue(0, jobs);
      return queue.until("all jobs", () => queue.lines("done").length === jobs);
    },
    close: () => queue.end(),
  };
}
