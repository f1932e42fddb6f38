/** A light load that changes and pauses, beside a steady one. The pause is real, because the runtime ages code by its own clock. */
import { RespClient } from "../../support/clients/resp-client.ts";
import { elapse, pace } from "../../support/run/time.ts";
import { type Programs, progress, say } from "../pair.ts";
import { table, times, verdict } from "../report.ts";
import { ownBytesOf } from "../server.ts";
import type { Choice } from "./cost.ts";
import type { Deployment } from "./deployment.ts";
import { type Contender, type Field, withField } from "./field.ts";
import { MIX } from "./light.ts";

const PER_SECOND = 100;
/** The goals, relative to the steady servers. */
const RATIO_MAX = 1.15;
const EXTRA_MEGABYTES_MAX = 2;

interface Phase {
  readonly name: string;
  readonly minutes: number;
  readonly mix: typeof MIX;
  readonly hasGoal?: boolean;
}

const PHASES: readonly Phase[] = [
  { name: "only GET", minutes: 2, mix: MIX.slice(0, 1) },
  { name: "the mix begins", minutes: 1, mix: MIX },
  { name: "after the change", minutes: 2, mix: MIX, hasGoal: true },
  { name: "pause", minutes: 20, mix: [] },
  { name: "the mix returns", minutes: 1, mix: MIX, hasGoal: true },
  { name: "after the pause", minutes: 2, mix: MIX, hasGoal: true },
];

/** Returns the percent of a core that the servers need. `offset` keeps the deployments from waking at the same moment. */
async function percentOf(
  servers: Deployment,
  { minutes, mix }: Phase,
  offset: number,
): Promise<number> {
  const beforeMs = servers.cpuMs;
  const startedMs = performance.now();
  if (mix.length === 0) await elapse(minutes * 60_000);
  else {
    const client = await RespClient.connect({ port: servers.port });
    for (let at = 0; at < minutes * 60 * PER_SECOND; at++) {
      const earlyMs = startedMs + ((at + offset) * 1000) / PER_SECOND - performance.now();
      if (earlyMs > 0) await pace(earlyMs);
      await client.must(...mix[at % mix.length](at));
    }
    client.close();
  }
  return (100 * (servers.cpuMs - beforeMs)) / (performance.now() - startedMs);
}

function megabytesOf({ servers }: Deployment): number {
  return Math.max(...servers.map(({ pid }) => ownBytesOf(pid))) / 2 ** 20;
}

async function rowOf(
  phase: Phase,
  steady: Deployment,
  changing: Deployment,
  offset: number,
): Promise<string[]> {
  const percents = await Promise.all([
    percentOf(steady, { ...phase, mix: MIX }, offset),
    percentOf(changing, phase, offset + 0.5),
  ]);
  const ratio = percents[1] / percents[0];
  const megabytes = [steady, changing].map(megabytesOf);
  const isLevel = megabytes[1] - megabytes[0] <= EXTRA_MEGABYTES_MAX;
  const hasGoal = phase.hasGoal && steady.name === "atoll";
  return [
    `${steady.name}: ${phase.name}`,
    `${phase.minutes}`,
    ...percents.map((each) => each.toFixed(2)),
    times(ratio),
    hasGoal ? verdict(ratio <= RATIO_MAX, `<= ${RATIO_MAX}`) : "",
    ...megabytes.map((each) => each.toFixed(1)),
    hasGoal ? verdict(isLevel, `<= ${EXTRA_MEGABYTES_MAX} more`) : "",
  ];
}

export async function measureChangingLoad(_: Choice, programs: Programs): Promise<void> {
  const names: Contender[] = programs.release ? ["atoll", "release"] : ["atoll"];
  const rows = [
    ["phase", "minutes", "steady", "changing", "ratio", "goal", "steady MB", "changing MB", "goal"],
  ];
  const measure = async (steady: Field, changing: Field): Promise<void> => {
    for (const phase of PHASES) {
      progress(phase.name);
      const measured = names.map((name, at) => rowOf(phase, steady[name], changing[name], at / 4));
      rows.push(...(await Promise.all(measured)));
    }
  };
  const withServers = (use: (field: Field) => Promise<void>) => withField(programs, {}, use, names);
  await withServers((steady) => withServers((changing) => measure(steady, changing)));
  progress("");
  say(
    `\nPercent of a core for a primary and its replica at ${PER_SECOND} requests a second. The steady\n`,
  );
  say("servers get the whole mix all the time. The memory is that of the larger node.\n");
  say(table(rows));
}
