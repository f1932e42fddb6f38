/**
 * Runs the queued notification and client reconfiguration scripts, a few at a time. A script that exits with code 1 or
 * is killed by a signal is retried later.
 */
import { sentinelRunningScriptsMax } from "../base/limits.ts";
import type { Context } from "./context.ts";

const attemptsMax = 10;

export function runScripts(context: Context): void {
  const { nowMs } = context;
  const { scripts, periods } = context.state;
  let running = scripts.filter((job) => job.isRunning).length;
  for (const job of scripts) {
    if (!job.isRunning && job.startMs <= nowMs && running < sentinelRunningScriptsMax) {
      running++;
      job.isRunning = true;
      job.startMs = nowMs;
      job.attempts++;
      context.add({ type: "runScript", id: job.id, argv: job.argv });
    } else if (job.pid !== 0 && nowMs - job.startMs > periods.scriptMaxRuntime) {
      context.announce("warning", "-script-timeout", `${job.argv[0]} ${job.pid}`);
      context.add({ type: "killScript", id: job.id });
      job.pid = 0;
    }
  }
}

export function onScriptEnded(context: Context, id: number, code: number, signal: number): void {
  const { state } = context;
  const job = state.scripts.find((each) => each.id === id);
  if (job === undefined) return;
  if ((signal !== 0 || code === 1) && job.attempts < attemptsMax) {
    job.isRunning = false;
    job.pid = 0;
    job.startMs = context.nowMs + state.periods.scriptRetryDelay * 2 ** (job.attempts - 1);
    return;
  }
  state.scripts = state.scripts.filter((each) => each !== job);
  if (signal !== 0 || code !== 0)
    context.announce("warning", "-script-error", `${job.argv[0]} ${signal} ${code}`);
}
