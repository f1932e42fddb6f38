/**
 * Gives test processes cgroups (version 2) below the runner's own. A cgroup counts the processor time of all its
 * processes, also of daemons and of the nodes of a killed box, for which no test waits. These cgroups limit nothing.
 * The memory limits of test boxes also use these functions.
 */
import {
  accessSync,
  constants,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmdirSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { attempt } from "../../src/base/attempt.ts";

const REMOVAL_MS_MAX = 5000;

/**
 * Returns the path of this process's cgroup, or undefined if it may not manage that. With a `controller`, this is its
 * cgroup of version 1.
 */
export function ownCgroup(controller?: "memory"): string | undefined {
  const type = controller ? `cgroup \\S*\\b${controller}\\b` : "cgroup2 ";
  const hierarchy = controller ? `\\d+:[\\w,]*\\b${controller}\\b[\\w,]*` : "0:";
  const find = (file: string, line: string): string | undefined =>
    new RegExp(line, "m").exec(readFileSync(file, "utf8"))?.[1];
  return attempt(() => {
    const mount = find("/proc/self/mounts", `^\\S+ (\\S+) ${type}`);
    const own = find("/proc/self/cgroup", `^${hierarchy}:(.*)$`);
    if (mount === undefined || own === undefined) return undefined;
    // In a container, the mount may show another part of the tree than /proc does.
    if (!membersOf(join(mount, own)).includes(process.pid)) return undefined;
    // Moving a process out of a cgroup needs the right to write to this file.
    accessSync(join(mount, own, "cgroup.procs"), constants.W_OK);
    return join(mount, own);
  });
}

/** Creates a cgroup below that of this process. Returns its path, or undefined if the system does not allow it. */
export function createCgroup(name: string): string | undefined {
  const own = ownCgroup();
  if (own === undefined) return undefined;
  return attempt(() => {
    const path = join(own, name);
    mkdirSync(path);
    return path;
  });
}

export function canCreateCgroups(): boolean {
  const probe = createCgroup(`atoll-probe-${process.pid}`);
  if (probe !== undefined) rmdirSync(probe);
  return probe !== undefined;
}

/** Moves this process into a new cgroup below `parent`. Returns its path, or undefined if that fails. */
export function enterCgroup(parent: string): string | undefined {
  return attempt(() => {
    const path = join(parent, String(process.pid));
    mkdirSync(path);
    writeFileSync(join(path, "cgroup.procs"), String(process.pid));
    return path;
  });
}

export function processorSecondsOf(cgroup: string): number {
  const stat = readFileSync(join(cgroup, "cpu.stat"), "utf8");
  return Number(/^usage_usec (\d+)/m.exec(stat)?.[1]) / 1e6;
}

/**
 * Removes a cgroup and those below it. It kills the processes that tests have left there, and returns their commands.
 */
export async function removeCgroup(path: string): Promise<string[]> {
  const commands: string[] = [];
  for (const entry of readdirSync(path, { withFileTypes: true })) {
    if (entry.isDirectory()) commands.push(...(await removeCgroup(join(path, entry.name))));
  }
  for (const pid of membersOf(path)) {
    const words = attempt(() => readFileSync(`/proc/${pid}/cmdline`, "utf8"));
    if (words) commands.push(words.replaceAll("\0", " ").trim());
  }
  for (let waitedMs = 0; waitedMs < REMOVAL_MS_MAX; waitedMs += 20) {
    for (const pid of membersOf(path)) attempt(() => process.kill(pid, "SIGKILL"));
    try {
      rmdirSync(path);
      break;
    } catch {
      await Bun.sleep(20);
    }
  }
  return commands;
}

export function membersOf(cgroup: string): number[] {
  const lines = readFileSync(join(cgroup, "cgroup.procs"), "utf8").split("\n");
  return lines.map(Number).filter((pid) => pid > 0);
}
