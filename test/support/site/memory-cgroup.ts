/** A memory cgroup of version 1 or 2 below that of the test process, with which `BoxMemory` limits a box. */
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmdirSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { enterCgroup, membersOf, ownCgroup, removeCgroup } from "../../../build/runner/cgroup.ts";
import { attempt } from "../../../src/base/attempt.ts";

/** The files of each version. `held` names the lines of memory.stat that the kernel cannot reclaim without swap. */
const FILES = {
  1: {
    limit: "memory.limit_in_bytes",
    swap: "memory.swappiness",
    events: "memory.oom_control",
    held: ["rss", "shmem"],
  },
  2: {
    limit: "memory.max",
    swap: "memory.swap.max",
    events: "memory.events",
    held: ["anon", "shmem"],
  },
};

interface Parent {
  readonly path: string;
  readonly version: 1 | 2;
}

let parent: Parent | undefined;
let cgroups = 0;

function findParent(): Parent | undefined {
  const first = ownCgroup("memory");
  if (first !== undefined) return { path: first, version: 1 };
  const path = ownCgroup();
  if (path === undefined) return undefined;
  const hasMemory = (file: string) => /\bmemory\b/.test(readFileSync(join(path, file), "utf8"));
  if (!hasMemory("cgroup.subtree_control")) {
    // Version 2 limits the children only of a cgroup without processes. This process can leave, but it moves no others.
    if (!hasMemory("cgroup.controllers") || membersOf(path).length > 1) return undefined;
    enterCgroup(path);
    writeFileSync(join(path, "cgroup.subtree_control"), "+memory");
  }
  return { path, version: 2 };
}

export class MemoryCgroup {
  private constructor(
    private readonly path: string,
    readonly version: 1 | 2,
  ) {
    // A kernel without swap lacks this file.
    attempt(() => writeFileSync(join(path, FILES[version].swap), "0"));
  }

  /** Returns undefined if the system does not allow it, or if `ATOLL_NO_CGROUPS` is set. */
  static create(): MemoryCgroup | undefined {
    if (process.env["ATOLL_NO_CGROUPS"]) return undefined;
    return attempt(() => {
      parent ??= findParent();
      if (parent === undefined) return undefined;
      removeLeftovers(parent.path);
      const path = join(parent.path, `atoll-box-${process.pid}-${cgroups++}`);
      mkdirSync(path);
      return new MemoryCgroup(path, parent.version);
    });
  }

  /** A command that runs a program in this cgroup. */
  get wrapper(): string[] {
    return ["sh", "-c", 'echo $$ > "$0" && exec "$@"', join(this.path, "cgroup.procs")];
  }

  get kills(): number {
    return this.sum(FILES[this.version].events, ["oom_kill"]);
  }

  get heldBytes(): number {
    return this.sum("memory.stat", FILES[this.version].held);
  }

  /** If the processes already hold more, version 1 throws, and version 2 kills some of them. */
  limit(bytes: number): void {
    writeFileSync(join(this.path, FILES[this.version].limit), String(bytes));
  }

  async remove(): Promise<void> {
    await removeCgroup(this.path);
  }

  private sum(file: string, names: readonly string[]): number {
    const text = readFileSync(join(this.path, file), "utf8");
    const read = (name: string) => Number(new RegExp(`^${name} (\\d+)`, "m").exec(text)![1]);
    return names.reduce((sum, name) => sum + read(name), 0);
  }
}

/** Removes the empty cgroups of test processes that were killed. */
function removeLeftovers(directory: string): void {
  for (const name of readdirSync(directory)) {
    const pid = /^atoll-box-(\d+)-\d+$/.exec(name)?.[1];
    if (pid !== undefined && !existsSync(`/proc/${pid}`))
      attempt(() => rmdirSync(join(directory, name)));
  }
}
