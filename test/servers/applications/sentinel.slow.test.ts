/** Client libraries in their Sentinel modes. Each is set up once, and only repeats a write that has failed. */

import { test } from "bun:test";
import { Queue, Worker } from "bullmq";
import { Redis } from "ioredis";
import { createSentinel } from "redis";
import { scaled } from "../../support/run/machine-speed.ts";
import { standIn } from "../../support/run/needs.ts";
import { GROUP, PASSWORD, SETTLE_MS, TestGroup } from "../../support/sentinel/processes.ts";
import { until } from "../../support/servers/server.ts";
import {
  LibraryWriter,
  pythonWithRedis,
  redisPyWriter,
  type Writer,
} from "../../support/workloads/writers.ts";

type Sentinels = { readonly host: string; readonly port: number }[];

/** The writes show errors anyway. */
const ignore = (): void => {};

function ioredis(sentinels: Sentinels): Redis {
  const options = { sentinels, name: GROUP, password: PASSWORD, maxRetriesPerRequest: null };
  return new Redis(options).on("error", ignore);
}

function ioredisWriter(sentinels: Sentinels): Writer {
  const client = ioredis(sentinels);
  return new LibraryWriter("ioredis", 0, {
    set: (key, value) => client.set(key, value),
    close: async () => client.disconnect(),
  });
}

async function nodeRedisWriter(sentinels: Sentinels): Promise<Writer> {
  const client = createSentinel({
    name: GROUP,
    sentinelRootNodes: sentinels,
    nodeClientOptions: { password: PASSWORD },
  });
  await client.on("error", ignore).connect();
  return new LibraryWriter("node-redis", 0, {
    set: (key, value) => client.set(key, value),
    close: () => client.destroy(),
  });
}

/** A write is a job, which a worker performs. */
function bullWriter(sentinels: Sentinels): Writer {
  const connection = ioredis(sentinels);
  const queue = new Queue("writes", { connection }).on("error", ignore);
  const waiting = new Map<string, () => void>();
  const worker = new Worker("writes", ({ name, data }) => connection.set(name, data), {
    connection,
  });
  worker.on("error", ignore).on("completed", ({ name }) => waiting.get(name)?.());
  return new LibraryWriter("bullmq", 0, {
    set: (key, value) =>
      new Promise<void>((resolve, reject) => {
        waiting.set(key, resolve);
        queue.add(key, value, { removeOnComplete: true }).catch(reject);
      }),
    close: async () => {
      await worker.close(true);
      await queue.close();
      connection.disconnect();
    },
  });
}

/** Waits until the primary has a write that each client has begun after this call. */
async function untilAllWrite(group: TestGroup, writers: readonly Writer[]): Promise<void> {
  const away = group.servers.filter(({ isRunning }) => !isRunning);
  const marks = writers.map(({ confirmed }) => confirmed.length + 1);
  for (const [index, { name, confirmed, errors }] of writers.entries()) {
    const hasArrived = async (): Promise<boolean> => {
      const last = confirmed.slice(marks[index]).at(-1);
      if (last === undefined) return false;
      const primary = await group.untilSettled(away);
      return (await primary.call("GET", last.key).catch(String)) === last.value;
    };
    await until(hasArrived, SETTLE_MS, () => `${name}, whose errors are ${[...errors]}`);
  }
}

const python = pythonWithRedis();
if (python === undefined) standIn("redis-py among the clients", "no redis-py here");

test(
  `ioredis, node-redis, BullMQ and redis-py${python ? "" : " (not installed)"} follow a demoted and a killed primary`,
  () =>
    TestGroup.run(
      {
        servers: ["atoll", "atoll"],
        sentinels: ["atoll", "atoll", "atoll"],
        downAfterMs: scaled(2000),
      },
      async (group) => {
        const addresses = (): Sentinels =>
          group.sentinels.map(({ host, port }) => ({ host, port }));
        const writers = [ioredisWriter(addresses()), bullWriter(addresses())];
        try {
          writers.push(await nodeRedisWriter(addresses()));
          const ports = addresses().map(({ port }) => port);
          const login = { name: GROUP, password: PASSWORD };
          if (python !== undefined) writers.push(await redisPyWriter(python, ports, login));
          await untilAllWrite(group, writers);

          // The old primary lives on, so only the sentinel can make its clients leave.
          const demoted = await group.untilSettled();
          await group.sentinels[0]?.beginFailover();
          await until(async () => (await group.untilSettled()) !== demoted, SETTLE_MS);
          await untilAllWrite(group, writers);

          await (await group.untilSettled()).kill();
          await untilAllWrite(group, writers);
        } finally {
          await Promise.all(writers.map((writer) => writer.stop()));
        }
      },
    ),
  240_000,
);
