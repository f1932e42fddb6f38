/** What the nodes of a site write to their disks when they return, while idle or under a load with consumer groups. */
import { readFileSync } from "node:fs";
import { infoNumber, infoText } from "../../../src/resp/info-fields.ts";
import { elapse } from "../../support/run/time.ts";
import { until } from "../../support/servers/server.ts";
import { ownersOf, TestSite } from "../../support/site/site.ts";
import { BoxNode, statusOf } from "../../support/site/site-box.ts";
import { table, verdict } from "../report.ts";

const MEGABYTES_MAX = 10;
const SERVING_MS_MAX = 5000;
const JOB_PERIOD_MS = 100;
const TICK_MS = 10;
/** Longer than the period of pings, so that the nodes' offsets have moved on. */
const IDLE_MS = 11_000;

/** By process ID: the bytes that the kernel has counted for the disk, and the processor time. */
async function usageOf(site: TestSite): Promise<Map<number, [bytes: number, ms: number]>> {
  const usage = new Map();
  for (const node of site.members) {
    const pid = await node.pid();
    const bytes = /^write_bytes: (\d+)/m.exec(readFileSync(`/proc/${pid}/io`, "utf8"))![1];
    const [user, system] = statusOf(pid).slice(11, 13).map(Number);
    usage.set(pid, [Number(bytes), (user + system) * TICK_MS]);
  }
  return usage;
}

async function untilAll(site: TestSite, holds: (info: string) => boolean): Promise<void> {
  const isSo = (node: BoxNode) =>
    node.must("INFO").then(
      (info) => holds(`${info}`),
      () => false,
    );
  for (const node of site.members) await until(() => isSo(node), site.waitMs);
}

const isQuiet = (info: string): boolean =>
  ["aof_rewrite_in_progress", "aof_rewrite_scheduled"].every((name) => !infoNumber(info, name)) &&
  infoText(info, "master_link_status") !== "down";

/** Each may return the time from the end of loading until a write is confirmed. */
const events: Record<string, (site: TestSite, primary: BoxNode) => Promise<unknown>> = {
  async "all lose power"(site) {
    await Promise.all(site.boxes.map((box) => box.losePower()));
    for (const box of site.boxes) box.start();
    await untilAll(site, (info) => infoNumber(info, "loading") === 0);
    const loadedMs = performance.now();
    const write = () => Promise.any(site.members.map((node) => node.must("SET", "probe", 1)));
    await until(() => write().then(Boolean, () => false), site.waitMs);
    return performance.now() - loadedMs;
  },
  "atoll restart of a replica": (site, primary) =>
    site.members.find(({ box }) => box !== primary.box)!.box.must("restart"),
  async "the primary is killed"(site, { box }) {
    await box.kill();
    await site.untilServed();
    box.start();
  },
  async "the primary is cut off"(_, { box }) {
    box.setup.plug(false);
    await elapse(IDLE_MS);
    box.setup.plug(true);
  },
};

/** Adds, delivers and acknowledges entries at whichever node is the primary. `stop` returns how many were acknowledged. */
function startConsumers(site: TestSite): { stop(): Promise<number> } {
  let isRunning = true;
  let count = 0;
  const consume = async (node: BoxNode): Promise<void> => {
    await node.must("XADD", "jobs", "MAXLEN", "~", 1000, "*", "job", count);
    if ((await node.must("XINFO", "GROUPS", "jobs")).length === 0)
      await node.must("XGROUP", "CREATE", "jobs", "workers", 0);
    await node.must("XREADGROUP", "GROUP", "workers", "first", "STREAMS", "jobs", ">");
    const [, ids] = await node.must("XAUTOCLAIM", "jobs", "workers", "second", 0, 0, "JUSTID");
    const acknowledged = await node.must("XACK", "jobs", "workers", ...ids);
    count += Number(acknowledged);
  };
  const loops = site.members.map(async ({ box, port }) => {
    // A failed call closes the connection, so the load has its own.
    const node = new BoxNode(box, port);
    while (isRunning) {
      await consume(node).catch(() => undefined);
      await elapse(JOB_PERIOD_MS);
    }
    node.disconnect();
  });
  return {
    async stop() {
      isRunning = false;
      await Promise.all(loops);
      return count;
    },
  };
}

export async function restartsTable(
  args: readonly string[],
  fill: (site: TestSite) => Promise<void>,
  hasLoad: boolean,
): Promise<string> {
  await using site = await TestSite.create({ args, nodeTimeoutMs: "default", waitMs: 600_000 });
  await site.found();
  await fill(site);
  const rows = [["", "MB written by each node", "processor s", "serves after s", "jobs", "bar"]];
  for (const [name, event] of Object.entries(events)) {
    const consumers = hasLoad ? startConsumers(site) : undefined;
    await untilAll(site, isQuiet);
    await elapse(IDLE_MS);
    const [{ node }] = ownersOf(await site.untilHealthy());
    const before = await usageOf(site);
    const result = await event(site, node);
    const servingMs = typeof result === "number" ? result : undefined;
    await site.untilHealthy();
    await untilAll(site, isQuiet);
    const after = [...(await usageOf(site))];
    const jobs = (await consumers?.stop()) ?? 0;
    const grown = (at: number) => after.map(([pid, now]) => now[at] - (before.get(pid)?.[at] ?? 0));
    const megabytes = grown(0).map((bytes) => bytes / 2 ** 20);
    const isMet = Math.max(...megabytes) < MEGABYTES_MAX && (servingMs ?? 0) <= SERVING_MS_MAX;
    rows.push([
      name,
      megabytes.map((each) => each.toFixed(2)).join(" "),
      grown(1)
        .map((ms) => (ms / 1000).toFixed(1))
        .join(" "),
      servingMs === undefined ? "" : (servingMs / 1000).toFixed(1),
      String(jobs),
      verdict(isMet, `< ${MEGABYTES_MAX}${servingMs === undefined ? "" : ", <= 5"}`),
    ]);
  }
  return table(rows);
}
