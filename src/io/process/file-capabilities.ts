/** Keeps a server or a box visible in /proc if its executable has file capabilities, as after `setcap`. */
import { FFIType } from "bun:ffi";
import { readFileSync, statSync } from "node:fs";
import { attempt } from "../../base/attempt.ts";
import { systemFunctions } from "../system-library.ts";

/** prctl(2). */
const PR_SET_DUMPABLE = 4;

/**
 * When a process gains capabilities at its start, the kernel assigns its files in /proc to root. The process then
 * cannot repeat its start or set its title, and `atoll down` cannot identify it. This function returns the files to the
 * user. The kernel still lets only processes with the same capabilities inspect or trace this one (ptrace(2), "Ptrace
 * access mode checking"). A process that is hidden for another reason, such as a setuid executable, stays hidden.
 */
export function reclaimProcFiles(): void {
  attempt(() => {
    if (statSync("/proc/self/environ").uid === process.geteuid?.()) return;
    if (process.getuid?.() !== process.geteuid?.()) return;
    if (process.getgid?.() !== process.getegid?.()) return;
    if (/^CapPrm:\s+0+$/m.test(readFileSync("/proc/self/status", "latin1"))) return;
    const library = systemFunctions({
      prctl: { args: [FFIType.i32, FFIType.u64], returns: FFIType.i32 },
    });
    library?.prctl(PR_SET_DUMPABLE, 1);
  });
}
