/** Runs one command of a release's check with its output in a log, and ends all processes that it leaves. */
import { closeSync, openSync, readdirSync, readFileSync, writeSync } from "node:fs";
import { attempt } from "../../src/base/attempt.ts";
import { inOwnSession } from "../../test/support/run/sessions.ts";
import { within } from "../../test/support/run/time.ts";

export interface RunSetting {
  readonly directory: string;
  readonly log: string;
  readonly interruption: AbortSignal;
  /** A longer run is stuck, and is stopped. */
  readonly minutesMax: number;
}

/** After SIGTERM, bad days first end their current fault, so that no frozen disk remains. */
const STOP_MS_MAX = 120_000;
const KILL_ROUNDS_MAX = 50;
const KILL_PAUSE_MS = 100;
/** Daemons leave the process group, but they inherit this variable. Each run has its own value. */
const MARK = "RELEASE_CHECK_RUN";
/** Such a variable could shorten a run, or make it test something else. Colours would hide lines from `failsOn`. */
const IGNORED_VARIABLE = /^(?:ATOLL_(?!LATER_SERVERS$|SLOWNESS$)|SOAK_|BUN_JSC_|FORCE_COLOR$)/;

/** Returns why the command has failed, or undefined. Throws the reason of an interruption. */
export async function runLogged(
  command: readonly string[],
  { directory, log, interruption, minutesMax }: RunSetting,
  env: Readonly<Record<string, string>> = {},
): Promise<string | undefined> {
  interruption.throwIfAborted();
  const mark = crypto.randomUUID();
  const inherited = Object.entries(process.env).filter(([name]) => !IGNORED_VARIABLE.test(name));
  const assignments = Object.entries(env).map((entry) => entry.join("="));
  const output = openSync(log, "a");
  writeSync(output, `$ ${[...assignments, ...command].join(" ")}\n`);
  const child = Bun.spawn({
    ...inOwnSession(command, "TERM"),
    detached: true,
    cwd: directory,
    env: { ...Object.fromEntries(inherited), ...env, [MARK]: mark },
    stdio: ["ignore", output, output],
  });
  closeSync(output);

  let wasStopped = false;
  const stop = (): void => {
    wasStopped = true;
    child.kill("SIGTERM");
    within(child.exited, STOP_MS_MAX, "the end").catch(() => child.kill("SIGKILL"));
  };
  const bound = setTimeout(stop, minutesMax * 60_000);
  interruption.addEventListener("abort", stop);
  const code = await child.exited;
  clearTimeout(bound);
  interruption.removeEventListener("abort", stop);
  attempt(() => process.kill(-child.pid, "SIGKILL"));
  await killMarked(mark);

  interruption.throwIfAborted();
  if (wasStopped) return `it did not end within ${Math.ceil(minutesMax)} min`;
  return code === 0 ? undefined : `exit code ${code}`;
}

/** Searches repeatedly, because a box may start a node just before it is killed. */
async function killMarked(mark: string): Promise<void> {
  const isMarked = (pid: number): boolean =>
    attempt(() => readFileSync(`/proc/${pid}/environ`).includes(`${MARK}=${mark}`)) === true;
  for (let round = 0; round < KILL_ROUNDS_MAX; round++) {
    const pids = readdirSync("/proc").map(Number).filter(Number.isInteger).filter(isMarked);
    if (pids.length === 0) return;
    for (const pid of pids) attempt(() => process.kill(pid, "SIGKILL"));
    await Bun.sleep(KILL_PAUSE_MS);
  }
}
