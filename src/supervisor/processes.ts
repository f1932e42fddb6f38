/**
 * Identifies other processes through /proc. A process ID stored in a file is not reliable: after a reboot, or outside
 * the container that wrote it, it may belong to an unrelated process. The supervisor therefore signals a process only
 * after one of these checks.
 */
import { readdirSync, readFileSync, readlinkSync, statSync } from "node:fs";
import { basename } from "node:path";
import { attempt } from "../base/attempt.ts";
import { descriptorTargets } from "../io/process/open-files.ts";

/** Returns the first process that passes, trying `likely` first. */
export function findProcess(passes: (pid: number) => boolean, likely?: number): number | undefined {
  if (!hasOwnNumbers()) return undefined;
  if (likely !== undefined && passes(likely)) return likely;
  return readdirSync("/proc")
    .map(Number)
    .find((pid) => pid > 0 && passes(pid));
}

/** After `unshare --pid` without a new /proc, the numbers there are not those that `kill` takes. */
export function hasOwnNumbers(): boolean {
  return attempt(() => readlinkSync("/proc/self")) === String(process.pid);
}

/** Returns the descriptors with which a process has a file open. */
export function descriptorsOf(pid: number, path: string): number[] {
  // The name is compared first, because `stat` may hang on the files of strangers.
  return [...descriptorTargets(pid)]
    .filter(
      ([number, target]) =>
        basename(target) === basename(path) && isSameFile(`/proc/${pid}/fd/${number}`, path),
    )
    .map(([number]) => number);
}

/** Returns true if a process holds flock(2) on a file. See "lock:" in proc_pid_fdinfo(5). */
export function holdsLock(pid: number, path: string): boolean {
  return descriptorsOf(pid, path).some((number) =>
    /^lock:.* FLOCK /m.test(readProc(`${pid}/fdinfo/${number}`)),
  );
}

/**
 * Like `holdsLock`, for a process of this user whose descriptors are hidden because it has more capabilities than this
 * one. The device in proc_locks(5) is not compared, because some file systems report a different one to `stat`.
 */
export function isListedWithLock(pid: number, path: string): boolean {
  const inode = attempt(() => statSync(path, { bigint: true }).ino);
  const entry = new RegExp(`^\\d+: FLOCK +ADVISORY +WRITE +${pid} \\w+:\\w+:${inode} `, "m");
  return pid > 0 && entry.test(readProc("locks")) && attempt(() => process.kill(pid, 0)) === true;
}

/** 127.0.0.1, as the kernel's tables show it. */
export const LOOPBACK = "0100007F";

/**
 * Returns true if a process listens on a TCP port, in its own network, on any address or this one. See proc_net_tcp(5).
 */
export function listensOn(pid: number, port: number, address?: string): boolean {
  const own = new Set(descriptorTargets(pid).values());
  const table = readProc(`${pid}/net/tcp`) + readProc(`${pid}/net/tcp6`);
  return [...table.matchAll(/ (\w+):(\w{4}) 0+:0000 0A(?: +\S+){5} +(\d+)/g)].some(
    ([, local, hex = "", inode]) =>
      (address ?? local) === local &&
      Number.parseInt(hex, 16) === port &&
      own.has(`socket:[${inode}]`),
  );
}

function readProc(path: string): string {
  return attempt(() => readFileSync(`/proc/${path}`, "latin1")) ?? "";
}

export function isSameFile(left: string, right: string): boolean {
  const [one, other] = [left, right].map((path) => attempt(() => statSync(path)));
  return one !== undefined && one.ino === other?.ino && one.dev === other.dev;
}

/** Returns what to do about a process that SIGSTOP holds (State in proc(5)), or undefined for any other. */
export function suspension(pid: number): string | undefined {
  const status = readProc(`${pid}/status`);
  return /^State:\s+T/m.test(status)
    ? `is suspended; kill -CONT ${pid} lets it continue`
    : undefined;
}
