/** Applications on another machine keep working without the primary's box, through the Sentinel port or through HAProxy. */
import { expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../../build/tools.ts";
import { RespClient } from "../../support/clients/resp-client.ts";
import { missingNetwork } from "../../support/faults/network.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { missingNeed, missingProgram, standIn, unless } from "../../support/run/needs.ts";
import { freePort } from "../../support/run/ports.ts";
import { inOwnSession } from "../../support/run/sessions.ts";
import { pace } from "../../support/run/time.ts";
import { until } from "../../support/servers/server.ts";
import { SITE_TIMEOUT_MS, TestSite } from "../../support/site/site.ts";
import type { TestBox } from "../../support/site/site-box.ts";
import { QueueRun } from "../applications/queues/scenario.ts";
import { queueSystems } from "../applications/queues/systems.ts";

const SENTINEL_PORT = 26_379;
/** Many programs start at once, which must not cause a failover. */
const NODE_TIMEOUT_MS = scaled(3000);
const scripts = join(root, "test/servers/applications/queues");
const missingPhp = missingNeed({
  probe: {
    command: ["php", "-r", 'require "Predis/Autoloader.php"; new Redis();'],
    what: "Predis and phpredis here",
  },
});
const phpClients = missingPhp === undefined ? ["predis", "phpredis"] : [];
if (missingPhp !== undefined) standIn("PHP clients outlast the same failures", missingPhp);

function startProxy(site: TestSite, port: number) {
  const path = join(site.directory, "haproxy.cfg");
  const text = readFileSync(join(root, "build/haproxy/haproxy.cfg"), "utf8")
    .replace("bind 127.0.0.1:6379", `bind 127.0.0.1:${port}`)
    .replace(/192\.0\.2\.1(\d)/g, (_, index) => site.box(Number(index)).host);
  writeFileSync(path, text);
  return Bun.spawn({
    ...inOwnSession(["haproxy", "-W", "-db", "-f", path], "TERM"),
    stderr: "ignore",
  });
}

/** The first of `boxes` is the one that the applications ask first. */
function startApplications(boxes: TestBox[], proxyPort: number): QueueRun[] {
  const hosts = boxes.map(({ host }) => host);
  const env = [
    "env",
    `SENTINEL_HOSTS=${hosts}`,
    `PASSWORD=${boxes[0].password}`,
    `NODE_TIMEOUT_MS=${Math.ceil(NODE_TIMEOUT_MS)}`,
    `PROXY_PORT=${proxyPort}`,
  ];
  const own = (name, ...command) => ({
    name,
    producer: [...command, "producer"],
    worker: [...command, "worker"],
  });
  const systems = [
    ...["ioredis", "redis", "proxy"].map((kind) =>
      own(kind, "node", join(scripts, "messages.mjs"), kind),
    ),
    own("redis-py", "/usr/bin/python3", join(scripts, "redis_py_jobs.py")),
    ...phpClients.map((kind) => own(kind, "php", join(scripts, "php_jobs.php"), kind)),
    ...queueSystems.filter(({ name }) => name !== "RQ"),
  ];
  return systems.map(({ name, producer, worker }) => {
    const run = new QueueRun(
      { name, producer: [...env, ...producer], worker: [...env, ...worker] },
      proxyPort,
    );
    run.startWorker();
    return run;
  });
}

/** Sends jobs until the worker, which must never have ended, has done one of them. */
async function untilWorking(run: QueueRun, occasion: string): Promise<void> {
  const first = run.lines("producer").length;
  let next = first;
  const hasNewJob = async () => {
    if (run.lines("producer").length === next) {
      if (run.lines("done").some(([number]) => Number(number) >= first)) return true;
      run.enqueue(next, ++next);
    }
    await pace(250);
    return false;
  };
  await until(hasNewJob, 120_000, () => `a job after ${occasion}\n${run.logs}`);
}

async function answerOf({ host }: TestBox) {
  const client = await RespClient.connect({ host, port: SENTINEL_PORT }).catch(() => undefined);
  if (client === undefined) return "refused";
  return await client
    .must("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")
    .catch(() => "closed")
    .finally(() => client.close());
}

/** Waits until these boxes all name one of them, and returns that one. */
async function agreedPrimary(site: TestSite, boxes: TestBox[]): Promise<TestBox> {
  let named: TestBox | undefined;
  const doAgree = async () => {
    await pace(100);
    const answers = await Promise.all(boxes.map(answerOf));
    // Libraries take nil for an unknown name, so no box may say that during the election.
    expect(answers).not.toContain(null);
    named = boxes.find(({ host }) => answers.every((answer) => `${answer}` === `${host},6379`));
    return named !== undefined;
  };
  await until(doAgree, site.waitMs, () => `one answer\n${site.history}`);
  return named;
}

unless(missingProgram("haproxy", "sidekiq") ?? missingNetwork(), test)(
  "Sentinel clients and subscribers behind HAProxy outlast a power cut, a partition and a restart",
  async () => {
    await using site = await TestSite.create({
      nodeTimeoutMs: NODE_TIMEOUT_MS,
      waitMs: 120_000,
      args: `--shards 1 --plain-port 6379 --probe-port 8080 --sentinel-port ${SENTINEL_PORT}`.split(
        " ",
      ),
    });
    await site.found();
    const othersOf = (box) => site.boxes.filter((other) => other !== box);
    // A site can be healthy before all its Sentinel ports have opened.
    const healthyPrimary = async () => {
      await site.untilHealthy();
      return await agreedPrimary(site, site.boxes);
    };
    let primary = await healthyPrimary();
    const proxyPort = freePort();
    await using _proxy = startProxy(site, proxyPort);
    const runs = startApplications([primary, ...othersOf(primary)], proxyPort);
    const untilAllWork = (occasion) => Promise.all(runs.map((run) => untilWorking(run, occasion)));
    try {
      await untilAllWork("the start");

      primary = await healthyPrimary();
      await primary.losePower();
      await agreedPrimary(site, othersOf(primary));
      await untilAllWork("a power cut");
      primary.start();

      // The applications still reach this box, so it must send them away.
      primary = await healthyPrimary();
      const listener = await RespClient.connect({ host: primary.host, port: SENTINEL_PORT });
      await listener.must("SUBSCRIBE", "+switch-master");
      const idle = await RespClient.connect({ host: primary.host, port: SENTINEL_PORT });
      const asking = await RespClient.connect({ host: primary.host, port: SENTINEL_PORT });
      for (const client of [idle, asking]) await client.must("PING");
      for (const other of othersOf(primary)) {
        site.network.cut(site.boxes.indexOf(primary), site.boxes.indexOf(other));
        site.network.cut(site.boxes.indexOf(other), site.boxes.indexOf(primary));
      }
      await agreedPrimary(site, othersOf(primary));
      await listener.untilClosed(site.waitMs);
      await until(async () => (await answerOf(primary)) === "refused", site.waitMs);
      await expect(asking.call("PING")).rejects.toThrow("connection closed");
      await untilAllWork("a partition");
      site.network.heal();
      primary = await healthyPrimary();
      expect(await idle.call("PING")).toBe("PONG");

      // An upgrade is this restart, with another executable.
      const lastListener = await RespClient.connect({ host: primary.host, port: SENTINEL_PORT });
      await lastListener.must("SUBSCRIBE", "+switch-master");
      const [event] = await Promise.all([lastListener.next(), primary.must("restart")]);
      expect(event[2]).toStartWith(`mymaster ${primary.host} 6379 `);
      await untilAllWork("a restart");
      await healthyPrimary();
    } finally {
      await Promise.all(runs.map((run) => run.end()));
    }
  },
  SITE_TIMEOUT_MS,
);
