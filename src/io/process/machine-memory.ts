/** How much memory the system gives this process: the machine, its cgroups, `ulimit`, and strict overcommit. */
import { readFileSync } from "node:fs";
import { totalmem } from "node:os";
import { dirname } from "node:path";
import { attempt } from "../../base/attempt.ts";
import type { Logger } from "../../base/log.ts";
import { besideSystem } from "../../base/memory-shares.ts";
import type { MemoryBound } from "../../node/stats/memory-limit.ts";

/** Returns the text of a file; an empty one if it cannot be read. */
type ReadText = (path: string) => string;

/** The environment variable that says how many servers share the machine's memory. */
const sharesVariable = "ATOLL_MEMORY_SHARES";

function readText(path: string): string {
  return attempt(() => readFileSync(path, "utf8")) ?? "";
}

/** Returns the memory beyond which the kernel ends or stalls processes, and among how many servers it is shared. */
export function machineMemory(
  log: Pick<Logger, "warning">,
  read = readText,
  kernelBytes = totalmem(),
): MemoryBound {
  const shares = shareCount();
  if (shares === undefined) {
    log.warning(
      `${sharesVariable} is ignored: it must be the number of servers that share the memory.`,
    );
  }
  const warning = cgroupWarning(read);
  if (warning !== undefined) log.warning(warning);
  return { ...memoryBound(read, kernelBytes), shares: shares ?? 1 };
}

/** The bound may change while a process runs. */
export function memoryBound(
  read = readText,
  kernelBytes = totalmem(),
): Omit<MemoryBound, "shares"> {
  // In a container of LXC or Proxmox, the cgroup with the limit is out of sight. Only /proc/meminfo shows it.
  const totalBytes = Math.min(kernelBytes, numberAfter("MemTotal:", read("/proc/meminfo")) * 1024);
  const cgroupBytes = cgroupLimit(read);
  const machineBytes = besideSystem(totalBytes);
  const source = cgroupBytes < machineBytes ? "cgroup" : "machine";
  return { source, bytes: Math.min(cgroupBytes, machineBytes) };
}

function shareCount(): number | undefined {
  const text = process.env[sharesVariable] || "1";
  return /^[1-9]\d{0,5}$/.test(text) ? Number(text) : undefined;
}

/** Returns among how many servers the machine's memory is divided, if `count` of them divide this process's share. */
export function sharesFor(count: number): number {
  return count * (shareCount() ?? 1);
}

/** Returns the environment for each of `count` servers that divide this process's share of the memory. */
export function sharingMemory(count: number): Record<string, string | undefined> {
  return { ...process.env, [sharesVariable]: String(sharesFor(count)) };
}

/** Returns the lowest limit on addresses, whether they are used or not; undefined if there is none. */
export function addressLimit(read = readText): MemoryBound | undefined {
  const limits = read("/proc/self/limits");
  const bounds: MemoryBound[] = [
    { source: "ulimit-v", bytes: numberAfter("Max address space", limits), shares: 1 },
    { source: "ulimit-d", bytes: numberAfter("Max data size", limits), shares: 1 },
  ];
  if (isCommitStrict(read)) {
    const bytes = numberAfter("CommitLimit:", read("/proc/meminfo")) * 1024;
    bounds.push({ source: "overcommit", bytes, shares: shareCount() ?? 1 });
  }
  return bounds
    .filter(({ bytes }) => Number.isFinite(bytes))
    .sort((left, right) => left.bytes / left.shares - right.bytes / right.shares)[0];
}

/** Returns true if the kernel counts each writable address as used memory (proc_sys_vm(5)). */
export function isCommitStrict(read = readText): boolean {
  return read("/proc/sys/vm/overcommit_memory").trim() === "2";
}

/** Returns how much of its `CommitLimit` the kernel has given away. */
export function committedBytes(): number {
  return numberAfter("Committed_AS:", readText("/proc/meminfo")) * 1024;
}

/** Returns a warning if there are cgroups, but none that could limit memory. */
export function cgroupWarning(read = readText): string | undefined {
  const [first, second] = cgroupVersions;
  const mount = read("/proc/self/mountinfo")
    .split("\n")
    .find((line) => second.mount.test(line));
  if (mount === undefined || first.member.test(read("/proc/self/cgroup"))) return undefined;
  const controllers = read(`${unescaped(mount.split(" ")[4] ?? "")}/cgroup.controllers`);
  if (controllers === "" || /\bmemory\b/.test(controllers)) return undefined;
  return (
    "There is no memory cgroup here, so docker run --memory and systemd's MemoryMax have no effect; " +
    "maxmemory still works. " +
    "On Raspberry Pi OS, add cgroup_enable=memory to /boot/firmware/cmdline.txt, and reboot."
  );
}

/** Returns the number that follows `name` in a line. Infinity if there is none, as in "max" and "unlimited". */
function numberAfter(name: string, text: string): number {
  return Number(new RegExp(`^${name} *(\\d+)`, "m").exec(text)?.[1] ?? Number.POSITIVE_INFINITY);
}

/** For each version of cgroups: its line in /proc/self/cgroup, its mounts in mountinfo, the files with limits,
 * and the line of memory.stat with the memory that the kernel cannot take back. */
const cgroupVersions = [
  {
    member: /^\d+:(?:[^:\n]*,)?memory(?:,[^:\n]*)?:(.*)$/m,
    mount: / - cgroup \S* (?:\S*,)?memory(?:,|$)/,
    // The second includes the parents that a container cannot see.
    limits: { "memory.limit_in_bytes": "", "memory.stat": "hierarchical_memory_limit" },
    held: "total_rss",
    events: "memory.oom_control",
  },
  {
    member: /^0::(.*)$/m,
    mount: / - cgroup2 /,
    limits: { "memory.max": "", "memory.high": "" },
    held: "anon",
    events: "memory.events",
  },
] as const;

/** Returns how much more memory this process and its children can get. */
export function availableMemory(read = readText): number {
  const machineBytes = numberAfter("MemAvailable:", read("/proc/meminfo")) * 1024;
  return Math.max(0, Math.min(machineBytes, cgroupLimit(read, "unused"), totalmem()));
}

/** Returns the size of the swap devices that keep their pages compressed in memory. */
function zramBytes(read: ReadText): number {
  const devices = read("/proc/swaps").matchAll(/^\S*\/zram\d+\s+\S+\s+(\d+)/gm);
  return devices.reduce((sum, [, kilobytes]) => sum + Number(kilobytes) * 1024, 0);
}

/** Returns the swap space on disks that this process and its children may use. zram is no further memory. */
export function swapBytes(read = readText): number {
  const machineBytes = numberAfter("SwapTotal:", read("/proc/meminfo")) * 1024 - zramBytes(read);
  if (!Number.isFinite(machineBytes) || machineBytes <= 0) return 0;
  const memoryBytes = memoryBound(read).bytes;
  // The first version of cgroups limits the sum of memory and swap space.
  const limits = (ownCgroup(read)?.directories ?? []).flatMap((directory) => [
    numberAfter("", read(`${directory}/memory.swap.max`)),
    numberAfter("", read(`${directory}/memory.memsw.limit_in_bytes`)) - memoryBytes,
  ]);
  return Math.max(0, Math.min(machineBytes, ...limits));
}

/**
 * Returns how many processes the kernel has killed for lack of memory, in this process's cgroup or else on the whole
 * machine. Kernels before 4.13 do not count them.
 */
export function oomKillCount(read = readText): number {
  const cgroup = ownCgroup(read);
  const files = cgroup?.directories.map((each) => `${each}/${cgroup.version.events}`) ?? [];
  const counts = [...files, "/proc/vmstat"]
    .values()
    .map((path) => numberAfter("oom_kill ", read(path)));
  return counts.find(Number.isFinite) ?? 0;
}

/** Returns the lowest limit of this process's cgroup and its parents, in bytes (cgroups(7)), or its unused part. */
function cgroupLimit(read: ReadText, part: "whole" | "unused" = "whole"): number {
  const cgroup = ownCgroup(read);
  let least = Number.POSITIVE_INFINITY;
  if (cgroup === undefined) return least;
  const { version, directories } = cgroup;
  for (const directory of directories) {
    const held = part === "whole" ? 0 : numberAfter(version.held, read(`${directory}/memory.stat`));
    for (const [file, name] of Object.entries(version.limits)) {
      const limit = numberAfter(name, read(`${directory}/${file}`));
      least = Math.min(least, Number.isFinite(held) ? limit - held : limit);
    }
  }
  return least;
}

interface Cgroup {
  readonly version: (typeof cgroupVersions)[number];
  /** The directory of the cgroup itself, followed by those of its parents. */
  readonly directories: readonly string[];
}

function ownCgroup(read: ReadText): Cgroup | undefined {
  const memberships = read("/proc/self/cgroup");
  // The memory controller belongs to one version. If both are in use, that is the first.
  const version = cgroupVersions.find(({ member }) => member.test(memberships));
  const path = version?.member.exec(memberships)?.[1];
  if (version === undefined || path === undefined) return undefined;
  const directories = read("/proc/self/mountinfo")
    .split("\n")
    .filter((line) => version.mount.test(line))
    .flatMap((line) => directoriesOf(path, line));
  return { version, directories };
}

/** Returns the directories of a cgroup and of its parents, as far as a line of mountinfo shows them. */
function directoriesOf(cgroup: string, mount: string): string[] {
  const [root = "", point = ""] = mount.split(" ").slice(3, 5).map(unescaped);
  const prefix = root === "/" ? "" : root;
  if (!`${cgroup}/`.startsWith(`${prefix}/`) || cgroup.startsWith("/..")) return [];
  const directories: string[] = [];
  for (let path = cgroup.slice(prefix.length); path.length > 1; path = dirname(path)) {
    directories.push(point + path);
  }
  return [...directories, point];
}

/** mountinfo has octal escapes for blanks and backslashes. */
function unescaped(field: string): string {
  return field.replace(/\\([0-7]{3})/g, (_, code) => String.fromCharCode(Number.parseInt(code, 8)));
}
