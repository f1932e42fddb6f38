/** A worker of BullMQ that takes one job, reports it to its parent, and never finishes it. */
import { Worker } from "bullmq";
import { ioredis } from "./connect.mjs";

process.on("disconnect", () => process.exit(1));
new Worker("{jobs}", (job) => new Promise(() => process.send(job.id)), {
  connection: ioredis(),
  lockDuration: 500,
  skipStalledCheck: true,
});
