/** Both servers side by side: starting them, and showing what is being measured. */
import type { Comparison } from "./comparison.ts";
import { BenchServer, type Mode } from "./server.ts";

export interface Programs {
  /** Redis 8.8. */
  readonly redis: readonly string[];
  /** An earlier Atoll, if one is given. */
  readonly release: readonly string[] | undefined;
  /** Judges the figures of this build by those of the release. */
  readonly comparison: Comparison;
  readonly atoll: readonly string[];
  readonly benchmark: string;
}

/** How much a benchmark measures. */
export interface Size {
  readonly rounds: number;
  readonly keys: number;
}

export interface Pair {
  readonly redis: BenchServer;
  readonly atoll: BenchServer;
}

export type Side = keyof Pair;

export const SIDES = ["redis", "atoll"] as const;

export async function startPair(
  mode: Mode,
  programs: Programs,
  directives: readonly string[] = [],
): Promise<Pair> {
  const redis = await BenchServer.start({
    name: "redis",
    command: programs.redis,
    mode,
    directives,
  });
  try {
    const atoll = await BenchServer.start({
      name: "atoll",
      command: programs.atoll,
      mode,
      directives,
    });
    return { redis, atoll };
  } catch (error) {
    await redis.stop();
    throw error;
  }
}

export async function stopPair(pair: Pair): Promise<void> {
  await Promise.all([pair.redis.stop(), pair.atoll.stop()]);
}

export function say(text: string): void {
  process.stdout.write(text);
}

/** Shows what is being measured: on a terminal in one line that is overwritten, otherwise in separate lines. */
export function progress(text: string): void {
  const { stderr } = process;
  if (stderr.isTTY) stderr.write(`\r\x1b[K${text === "" ? "" : `${text}...`}`);
  else if (text !== "") stderr.write(`${text}...\n`);
}
