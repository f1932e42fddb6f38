/** The load of a small site: few requests, evenly spaced, from a cold start. */
import { join } from "node:path";
import { RespClient } from "../../support/resp-client.ts";
import { elapse, pace } from "../../support/time.ts";
import { type Programs, progress, say } from "../pair.ts";
import { table, times } from "../report.ts";
import type { Choice } from "./cost.ts";
import { type Contender, FIGURES_HEADER, figureCells, withField } from "./field.ts";

const SCRIPT = "local n = redis.call('INCR', KEYS[1]) redis.call('EXPIRE', KEYS[1], 60) return n";
const MIX: readonly ((at: number) => (string | number)[])[] = [
  (at) => ["GET", `state:${at % 1000}`],
  (at) => ["SET", `state:${at % 1000}`, `value ${at}`, "EX", 300],
  (at) => ["HSET", `device:${at % 100}`, `field${at % 7}`, at],
  (at) => ["HGETALL", `device:${at % 100}`],
  (at) => ["XADD", "readings", "MAXLEN", "~", 1000, "*", "celsius", at % 90],
  (at) => ["ZADD", "seen", at, `device:${at % 100}`],
  (at) => ["PUBLISH", "news", `message ${at}`],
  (at) => ["EVAL", SCRIPT, 1, `limit:${at % 100}`],
  () => ["PING"],
];

interface Load {
  readonly name: string;
  readonly perSecond: number;
  readonly goal: number;
  /** Each request has a connection of its own. */
  readonly isLikePhp?: boolean;
}

const LOADS: readonly Load[] = [
  { name: "idle", perSecond: 0, goal: 0.8 },
  { name: "10 a second", perSecond: 10, goal: 1.3 },
  { name: "100 a second", perSecond: 100, goal: 1.2 },
  { name: "1000 a second", perSecond: 1000, goal: 1 },
  { name: "a connection each, 10 a second", perSecond: 10, goal: 1.3, isLikePhp: true },
];
const SECONDS_PER_ROUND = 12;
const OWN_MEGABYTES_MAX = 22;

async function likePhp(port: number, words: (string | number)[]): Promise<void> {
  const client = await RespClient.connect({ port });
  for (const each of [["AUTH", "default", "any"], ["SELECT", 0], words]) await client.must(...each);
  client.close();
}

/** `phase` keeps the contenders from waking at the same moment. */
async function send(port: number, load: Load, seconds: number, phase: number): Promise<void> {
  if (load.perSecond === 0) return elapse(seconds * 1000);
  const client = await RespClient.connect({ port });
  const startedMs = performance.now();
  for (let at = 0; at < seconds * load.perSecond; at++) {
    const earlyMs = startedMs + ((at + phase) * 1000) / load.perSecond - performance.now();
    if (earlyMs > 0) await pace(earlyMs);
    const words = MIX[at % MIX.length](at);
    await (load.isLikePhp ? likePhp(port, words) : client.must(...words));
  }
  client.close();
}

export async function measureLight(choice: Choice, programs: Programs): Promise<void> {
  const seconds = choice.rounds * SECONDS_PER_ROUND;
  const rows = [
    ["load", ...FIGURES_HEADER, "own MB", "peers", programs.release ? "to release" : ""],
  ];
  for (const load of LOADS.filter(({ name }) => choice.only.test(name))) {
    progress(load.name);
    await withField(programs, {}, async (field, names) => {
      const file = join(choice.profile ?? "", `${load.name.replace(/\W+/g, "-")}.data`);
      const pids = field.atoll.servers.map(({ pid }) => pid).join();
      const profiler =
        choice.profile &&
        Bun.spawn(["perf", "record", "-q", "-e", "cpu-clock", "-p", pids, "-o", file]);
      const used = await Promise.all(
        names.map(async (name, at) => {
          const beforeMs = field[name].cpuMs;
          await send(field[name].port, load, seconds, at / names.length);
          return [name, (field[name].cpuMs - beforeMs) / seconds / 10];
        }),
      );
      if (profiler) profiler.kill("SIGINT");
      await profiler?.exited;
      const percent = Object.fromEntries(used);
      const megabytes = (name: Contender) =>
        Math.max(...field[name].servers.map(({ ownBytes }) => ownBytes / 2 ** 20));
      const own = megabytes("atoll");
      rows.push([
        load.name,
        ...figureCells(percent, load.goal),
        `${own.toFixed(1)}${own > OWN_MEGABYTES_MAX ? ` (> ${OWN_MEGABYTES_MAX})` : ""}`,
        Math.min(megabytes("redis8"), megabytes("valkey9")).toFixed(1),
        programs.release ? times(percent.atoll / percent.release) : "",
      ]);
    });
  }
  progress("");
  say(`\nPercent of a core for a primary and its replica, in their first ${seconds} seconds.\n`);
  say(table(rows));
}
