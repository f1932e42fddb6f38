/** Process 1 of a container inherits each process whose parent has ended, such as the rest of a probe with a shell. */
import { FFIType } from "bun:ffi";
import { readdirSync, readFileSync } from "node:fs";
import { attempt } from "../../base/attempt.ts";
import { systemFunctionsOnDemand } from "../system-library.ts";

const lookEveryMs = 2000;
const WNOHANG = 1;

const library = systemFunctionsOnDemand({
  waitpid: { args: [FFIType.i32, FFIType.ptr, FFIType.i32], returns: FFIType.i32 },
});

/**
 * Reaps zombies that two looks in a row have seen. The runtime reaps our own children in the next turn, and must get their
 * exit codes, so `waitpid(-1)` would not do.
 */
export function reapOrphans(): void {
  let before: readonly number[] = [];
  setInterval(() => {
    const now = zombies();
    for (const pid of now) if (before.includes(pid)) library()?.waitpid(pid, null, WNOHANG);
    before = now;
  }, lookEveryMs).unref();
}

function zombies(): number[] {
  const pids = (attempt(() => readdirSync("/proc")) ?? []).map(Number).filter((pid) => pid > 1);
  // State and parent follow the last bracket, which ends the name.
  return pids.filter((pid) =>
    /\) Z 1 [^)]*$/.test(attempt(() => readFileSync(`/proc/${pid}/stat`, "latin1")) ?? ""),
  );
}
