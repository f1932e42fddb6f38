/** The load of a small site: few requests, evenly spaced, from a cold start. */

import { RespClient } from "../../support/clients/resp-client.ts";
import { freePort, freePorts } from "../../support/run/ports.ts";
import { elapse, pace } from "../../support/run/time.ts";
import { until } from "../../support/servers/server.ts";
import { ownersOf, TestSite } from "../../support/site/site.ts";
import { connect } from "../../support/workloads/confirmed-writes.ts";
import { FLOORS, Sheet } from "../comparison.ts";
import { type Programs, progress, say } from "../pair.ts";
import { table } from "../report.ts";
import { cpuMsOf, ownBytesOf, switchesOf } from "../server.ts";
import { type Application, hasSidekiq, openBullMq, openSidekiq } from "./applications.ts";
import { type Choice, profile } from "./cost.ts";
import { type Arrangement, type Deployment, withPeersOpenSsl } from "./deployment.ts";
import {
  BUILDS,
  type Contender,
  commandOf,
  FIGURES_HEADER,
  type Field,
  figureCells,
  namesOf,
  withField,
} from "./field.ts";

const SCRIPT = "local n = redis.call('INCR', KEYS[1]) redis.call('EXPIRE', KEYS[1], 60) return n";
/** GET reads the key that SET has written last. */
export const MIX: readonly ((at: number) => (string | number)[])[] = [
  (at) => ["GET", `state:${(at + 992) % 1000}`],
  (at) => ["SET", `state:${at % 1000}`, `value ${at}`, "EX", 300],
  (at) => ["HSET", `device:${at % 100}`, `field${at % 7}`, at],
  (at) => ["HGETALL", `device:${at % 100}`],
  (at) => ["XADD", "readings", "MAXLEN", "~", 1000, "*", "celsius", at % 90],
  (at) => ["ZADD", "seen", at, `device:${at % 100}`],
  (at) => ["PUBLISH", "news", `message ${at}`],
  (at) => ["EVAL", SCRIPT, 1, `limit:${at % 100}`],
  () => ["PING"],
];
const WRITES = ["SET", "HSET", "XADD", "ZADD", "EVAL"];

interface Load {
  readonly name: string;
  readonly perSecond: number;
  /** Default: `GOAL`. */
  readonly goal?: number;
  /** The peers have no such arrangement. */
  readonly hasNoPeers?: boolean;
  readonly on?: Arrangement;
  /** Six periods of ten minutes, instead of a few short ones. It runs only if `--only` names the hour. */
  readonly lastsAnHour?: boolean;
  /** Each request has a connection of its own. */
  readonly isLikePhp?: boolean;
  /** Atoll is a site of three boxes, and all their processes count. It has one shard, unless it is "sharded". */
  readonly site?: "usual" | "plain" | "durable" | "sharded";
  /** Its workers wait for jobs. */
  readonly application?: (port: number) => Promise<Application>;
  /** Each server is asked for its metrics every 15 seconds. The peers need their exporter, whose time counts. */
  readonly isWatched?: boolean;
}

const EXPORTER = Bun.which("prometheus-redis-exporter");
/** A site's default. It decides how often nodes ping each other. */
const SITE_TIMEOUT = "--cluster-node-timeout 5000";
const AS_SITE: Arrangement = { replicas: 2, tls: "nodes", directives: SITE_TIMEOUT };

/** `goals` has the goal for each number of requests a second. */
function atRates(
  name: string,
  site: Load["site"],
  on: Arrangement,
  goals: Record<number, number>,
): Load[] {
  return Object.entries(goals).map(([key, goal]) => {
    const perSecond = Number(key);
    const rate = perSecond === 0 ? "idle" : `${perSecond} a second`;
    return { name: `${name}, ${rate}`, perSecond, goal, site, on };
  });
}

const GOAL = 1.3;
const LOADS: readonly Load[] = [
  { name: "idle", perSecond: 0, goal: 0.8 },
  { name: "10 a second", perSecond: 10, goal: 1.2 },
  { name: "100 a second", perSecond: 100, goal: 1.2 },
  { name: "an hour at 100 a second", perSecond: 100, goal: 1.2, lastsAnHour: true },
  { name: "1000 a second", perSecond: 1000, goal: 1.2 },
  { name: "a connection each, 10 a second", perSecond: 10, isLikePhp: true },
  { name: "BullMQ waits", perSecond: 0, application: openBullMq },
  ...(hasSidekiq
    ? [{ name: "Sidekiq waits", perSecond: 0, application: openSidekiq, on: { isSingle: true } }]
    : []),
  ...(EXPORTER ? [{ name: "Prometheus every 15 s", perSecond: 0, isWatched: true }] : []),
  ...atRates("site", "usual", AS_SITE, { 0: 1.5, 10: 1.7, 100: 1.3 }),
  { name: "three shards, idle", perSecond: 0, site: "sharded", hasNoPeers: true },
  ...atRates("plain port of a replica", "plain", AS_SITE, { 10: GOAL }),
  ...atRates(
    "durable",
    "durable",
    { ...AS_SITE, directives: `${SITE_TIMEOUT} --appendfsync always` },
    { 0: 1.8, 10: 1.2, 100: 1.5 },
  ),
];
const SECONDS_PER_ROUND = 12;
/** A load that ends later, and more than 2 % too late, has not had its rate. */
const LATE_SECONDS_MAX = 1;
const THREAD_POLL_MS = 4000;
const WATCH_SECONDS = 15;
const OWN_MEGABYTES_MAX = 22;

/** What a contender's clients reach, and the processes that serve them. */
interface Target {
  readonly address: { readonly host: string; readonly port: number; clientsPassword?: string };
  readonly pids: readonly number[];
  /** Those of them that hold data. */
  readonly nodePids: readonly number[];
  /** Follows each write. */
  readonly confirmation?: (string | number)[];
  /** One for each server. */
  readonly polls?: readonly (() => Promise<unknown>)[];
}

const isAtoll = (name: string): boolean => name === "atoll" || name === "release";

async function siteTarget(
  load: Load,
  executable: string,
  isRelease: boolean,
  stack: AsyncDisposableStack,
): Promise<Target> {
  const plainPort = freePorts(10);
  const args = ["--shards", load.site === "sharded" ? "3" : "1"];
  // The previous release is not durable by default.
  if (load.site === "durable" && isRelease) args.push("--durable");
  if (load.site === "plain") args.push("--plain-port", `${plainPort}`);
  const site = stack.use(
    await TestSite.create({
      executable,
      args,
      isAsynchronous: load.site !== "durable",
      nodeTimeoutMs: "default",
      isOnLoopback: true,
    }),
  );
  for (const box of site.boxes) box.wrapper = withPeersOpenSsl();
  await site.found();
  const [{ node }] = ownersOf(await site.poll());
  const { host, clientsPassword } =
    load.site === "plain" ? site.members.find((each) => each !== node)! : node;
  const nodePids = await Promise.all(site.members.map((each) => each.pid()));
  return {
    address: { host, port: load.site === "plain" ? plainPort : node.port, clientsPassword },
    pids: [...nodePids, ...site.boxes.map(({ pid }) => pid)],
    nodePids,
  };
}

async function serversTarget(
  load: Load,
  { name, port, servers }: Deployment,
  stack: AsyncDisposableStack,
): Promise<Target> {
  const nodePids = servers.map(({ pid }) => pid);
  const pids = [...nodePids];
  const polls: (() => Promise<unknown>)[] = [];
  for (const server of load.isWatched ? servers : []) {
    const client = stack.adopt(await server.connect(), (it) => it.close());
    const httpPort = freePort();
    const get = async (path: string) =>
      (await fetch(`http://127.0.0.1:${httpPort}/${path}`)).text();
    polls.push(async () => {
      if (!/_connected_clients\b/.test(await get("metrics")))
        throw new Error(`${name}: no metrics`);
    });
    if (isAtoll(name)) await client.call("CONFIG", "SET", "http-port", `${httpPort}`);
    else {
      const words = [
        `-redis.addr=127.0.0.1:${server.port}`,
        `-web.listen-address=127.0.0.1:${httpPort}`,
      ];
      pids.push(stack.use(Bun.spawn([EXPORTER!, ...words], { stderr: "ignore" })).pid);
      await until(() => get("health").then(Boolean, () => false));
    }
  }
  if (load.application) await stack.adopt(await load.application(port), (it) => it.close()).run(1);
  // With `appendfsync always` a replica syncs before it acknowledges. WAITAOF is too slow for these rates.
  const confirmation = load.site === "durable" ? ["WAIT", 1, 0] : undefined;
  return { address: { host: "127.0.0.1", port }, pids, nodePids, polls, confirmation };
}

async function likePhp(port: number, words: (string | number)[]): Promise<void> {
  const client = await RespClient.connect({ port });
  for (const each of [["AUTH", "default", "any"], ["SELECT", 0], words]) await client.must(...each);
  client.close();
}

/** `phase` keeps the contenders from waking at the same moment. */
async function send(target: Target, load: Load, seconds: number, phase: number): Promise<void> {
  const { address, polls = [], confirmation } = target;
  const perSecond = load.isWatched ? 1 / WATCH_SECONDS : load.perSecond;
  if (perSecond === 0) return;
  const client = await connect(address);
  const startedMs = performance.now();
  for (let at = 0; at < Math.round(seconds * perSecond); at++) {
    const earlyMs = startedMs + ((at + phase) * 1000) / perSecond - performance.now();
    if (earlyMs > 0) await pace(earlyMs);
    const words = MIX[at % MIX.length](at);
    if (load.isWatched) for (const poll of polls) await poll();
    else if (load.isLikePhp) await likePhp(address.port, words);
    else if (confirmation === undefined || !WRITES.includes(`${words[0]}`))
      await client.must(...words);
    else await Promise.all([client.must(...words), client.must(...confirmation)]);
  }
  client.close();
  const tookSeconds = (performance.now() - startedMs) / 1000;
  if (tookSeconds > seconds + Math.max(seconds * 0.02, LATE_SECONDS_MAX))
    throw new Error(`${load.name}: the load took ${tookSeconds} s`);
}

/** Lets the time pass, and returns the context switches per second. It polls, because a thread's count ends with the thread. */
async function countWakeUps(pids: readonly number[], seconds: number): Promise<number> {
  const endMs = performance.now() + seconds * 1000;
  let before = switchesOf(pids);
  let sum = 0;
  while (performance.now() < endMs) {
    await elapse(Math.min(THREAD_POLL_MS, endMs - performance.now()));
    const now = switchesOf(pids);
    for (const [thread, count] of now) sum += count - (before.get(thread) ?? 0);
    before = now;
  }
  return sum / seconds;
}

async function rowOf(
  load: Load,
  targets: Map<Contender, Target>,
  choice: Choice,
  period: number,
  sheet: Sheet,
): Promise<string[]> {
  const seconds = load.lastsAnHour ? 600 : choice.rounds * SECONDS_PER_ROUND;
  await using _ = profile(choice, load.name, targets.get("atoll")!.pids);
  const wakeUps = new Map<Contender, string>();
  const used = await Promise.all(
    [...targets].map(async ([name, target], at) => {
      const cpuMs = () => target.pids.reduce((sum, pid) => sum + cpuMsOf(pid), 0);
      const beforeMs = cpuMs();
      const [perSecond] = await Promise.all([
        countWakeUps(target.pids, seconds),
        send(target, load, seconds, at / targets.size),
      ]);
      wakeUps.set(name, perSecond.toFixed(0));
      return [name, (cpuMs() - beforeMs) / seconds / 10];
    }),
  );
  const percent = Object.fromEntries(used);
  const megabytes = (name: Contender) =>
    Math.max(...targets.get(name)!.nodePids.map(ownBytesOf)) / 2 ** 20;
  const own = megabytes("atoll");
  for (const name of targets.has("release") ? BUILDS : []) {
    const note = sheet.noteOf(name === "atoll" ? "ours" : "theirs");
    note(`${load.name}: % of a core`, percent[name], FLOORS.percentOfCore);
    note(`${load.name}: own MB`, megabytes(name), FLOORS.megabytes);
  }
  const hasPeers = targets.has("redis8");
  return [
    load.name,
    `${period * seconds}-${(period + 1) * seconds}`,
    ...(hasPeers
      ? figureCells(percent, load.goal ?? GOAL)
      : ["-", "-", percent.atoll.toFixed(2), "-", ""]),
    wakeUps.get("atoll")!,
    wakeUps.get(percent.redis8 <= percent.valkey9 ? "redis8" : "valkey9") ?? "-",
    `${own.toFixed(1)}${own > OWN_MEGABYTES_MAX ? ` (> ${OWN_MEGABYTES_MAX})` : ""}`,
    hasPeers ? Math.min(megabytes("redis8"), megabytes("valkey9")).toFixed(1) : "-",
    wakeUps.get("release") ?? "",
  ];
}

/** A new site compares its copies in its second minute, and then only once a day. */
function periodsOf({ lastsAnHour, site }: Load): number {
  if (lastsAnHour) return 6;
  return site === undefined ? 2 : 3;
}

/** Starts new servers. Returns a row of the table for each period; these are also the rounds of the comparison. */
async function measureLoad(
  load: Load,
  names: readonly Contender[],
  choice: Choice,
  programs: Programs,
) {
  progress(load.name);
  const rows: string[][] = [];
  const sheet = new Sheet();
  const isSite = (name: Contender) => load.site !== undefined && isAtoll(name);
  const measure = async (field: Field): Promise<void> => {
    await using stack = new AsyncDisposableStack();
    const targets = new Map<Contender, Target>();
    for (const name of names.toReversed()) {
      const target = isSite(name)
        ? siteTarget(load, commandOf(name, programs)[0], name === "release", stack)
        : serversTarget(load, field[name], stack);
      targets.set(name, await target);
    }
    for (let period = 0; period < periodsOf(load); period++)
      rows.push(await rowOf(load, targets, choice, period, sheet));
  };
  const servers = names.filter((name) => !isSite(name));
  await withField(programs, load.on ?? {}, measure, servers);
  return { rows, compared: sheet.rows };
}

export async function measureLight(choice: Choice, programs: Programs): Promise<void> {
  const releaseHeader = programs.release ? ["release wake-ups"] : [];
  const rows = [
    ["load", "seconds", ...FIGURES_HEADER, "wake-ups", "peer", "own MB", "peers", ...releaseHeader],
  ];
  for (const load of LOADS.filter(({ name }) => choice.only.test(name))) {
    if (load.lastsAnHour && !choice.only.source.includes("hour")) continue;
    const names = namesOf(programs).filter((name) => !load.hasNoPeers || isAtoll(name));
    const first = await measureLoad(load, names, choice, programs);
    rows.push(...first.rows);
    await programs.comparison.judge(
      first.compared,
      async () => (await measureLoad(load, BUILDS, choice, programs)).compared,
    );
  }
  progress("");
  say(
    "\nPercent of a core for a primary and its replica, from their start. A site has three boxes,\n",
  );
  say("and its peers two replicas and TLS. The memory is that of the largest node.\n");
  say("Wake-ups are context switches of all threads per second, also of the better peer.\n");
  say(table(rows));
}
