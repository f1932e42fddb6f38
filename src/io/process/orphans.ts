/**
 * Reaps orphaned processes when Atoll runs as process 1 of a container. Process 1 inherits every process whose parent
 * has exited, such as those left behind by a health probe that uses a shell.
 */
import { FFIType } from "bun:ffi";
import { readdirSync, readFileSync } from "node:fs";
import { attempt } from "../../base/attempt.ts";
import { systemFunctionsOnDemand } from "../system-library.ts";

const pollEveryMs = 2000;
const WNOHANG = 1;

const library = systemFunctionsOnDemand({
  waitpid: { args: [FFIType.i32, FFIType.ptr, FFIType.i32], returns: FFIType.i32 },
});

/**
 * Reaps zombies that two polls in a row have seen. The runtime reaps our own children in the next turn, and must get
 * their exit codes, so `waitpid(-1)` would not do.
 */
export class Orphans {
  private before: readonly number[] = [];
  private nextPollMs = 0;

  /** Returns undefined unless this is process 1. */
  static ofThisProcess(): Orphans | undefined {
    return process.pid === 1 ? new Orphans() : undefined;
  }

  /** Must be called regularly. */
  check(nowMs: number): void {
    if (nowMs < this.nextPollMs) return;
    this.nextPollMs = nowMs + pollEveryMs;
    const found = zombies();
    for (const pid of found) if (this.before.includes(pid)) library()?.waitpid(pid, null, WNOHANG);
    this.before = found;
  }
}

function zombies(): number[] {
  const pids = (attempt(() => readdirSync("/proc")) ?? []).map(Number).filter((pid) => pid > 1);
  // State and parent follow the last bracket, which ends the name.
  return pids.filter((pid) =>
    /\) Z 1 [^)]*$/.test(attempt(() => readFileSync(`/proc/${pid}/stat`, "latin1")) ?? ""),
  );
}
