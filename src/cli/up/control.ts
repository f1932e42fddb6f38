/** `atoll down`: finds a cluster of `atoll up` from another terminal, and stops it. */

import { messageOf } from "../../base/attempt.ts";
import type { CommandTable } from "../../base/tools/option-rows.ts";
import { holdsBox } from "../../box/paths.ts";
import { stoppedPrimariesText } from "../../box/stored-role.ts";
import { codeOf } from "../../io/system-error.ts";
import type { Login } from "../../remote/login.ts";
import { DIRECTORY } from "../../supervisor/directory.ts";
import { type DirectoryLock, lockDirectory } from "../../supervisor/lock.ts";
import { type NodePlace, NodeProcess } from "../../supervisor/node.ts";
import { suspension } from "../../supervisor/processes.ts";
import { NodeStop } from "../../supervisor/stop.ts";
import { clientVariable } from "../../terminal/environment.ts";
import { writeText } from "../../terminal/visible.ts";
import { reportError } from "../shared/report-error.ts";
import { directoryOption, readDirectoryCommand } from "./command.ts";
import { findLayout, type Layout, placesOf } from "./layout.ts";
import { storedPassword } from "./sentinel/files.ts";

const LOCK_POLL_MS = 100;
/** A holder that is just ending cannot be found either, but its lock goes soon. */
const UNKNOWN_HOLDER_POLLS_MAX = 20;

export const downTable = {
  name: "down",
  usage: ["[--dir PATH]"],
  about: `Saves the data of the cluster or Sentinel setup in PATH (default ./${DIRECTORY}) and stops all
nodes. atoll up starts them again.

A box of atoll up --join first lets replicas on other boxes take over. It stays a member.`,
  options: directoryOption,
} satisfies CommandTable;

export interface FoundCluster {
  readonly directory: string;
  readonly layout: Layout;
}

export function passwordFor({ directory, layout }: FoundCluster): string | undefined {
  return clientVariable("AUTH") ?? (layout.sentinel && storedPassword(placesOf(directory, layout)));
}

/** Returns the nodes of a directory and their login, or why the files of a box cannot be read. */
async function nodesIn(
  found: FoundCluster | { readonly box: string },
): Promise<{ places: NodePlace[]; login: Login } | string> {
  if ("box" in found) return (await import("../../box/nodes.ts")).leftNodes(found.box);
  return {
    places: placesOf(found.directory, found.layout),
    login: { password: passwordFor(found) },
  };
}

/** Returns the exit code: 0 when no node is running any more. */
export async function down(argv: readonly string[]): Promise<number> {
  const command = readDirectoryCommand(downTable, argv);
  if (typeof command === "number") return command;
  const found = findCluster("down", command.directory);
  if (typeof found === "number") return found;
  const lock = await acquireLock("box" in found ? found.box : found.directory);
  if (typeof lock === "string") return reportError("down", lock);
  try {
    const left = await nodesIn(found);
    if (typeof left === "string") return reportError("down", left);
    const { places, login } = left;
    const foreign = (await Promise.all(places.map(NodeProcess.findForeign))).flatMap(
      (pid) => pid ?? [],
    );
    if (foreign.length > 0) {
      return reportError(
        "down",
        `the nodes belong to another user (processes ${foreign.join(", ")}); run it as that user`,
      );
    }
    const nodes = places.flatMap((place) => NodeProcess.search(place) ?? []);
    const stop = new NodeStop(nodes, print, login);
    if (nodes.length === 0)
      print("box" in found ? "The box and its nodes are stopped.\n" : "No node is running.\n");
    if (!(await stop.run())) return 1;
    if ("box" in found) print(stoppedPrimariesText(places));
    return 0;
  } finally {
    if (lock.held) lock.release();
  }
}

/**
 * Locks the directory. If an `atoll up` is attached to the cluster, asks it to stop its nodes and waits until it has
 * ended, for as long as they need to save. Returns the reason if it cannot end.
 */
async function acquireLock(directory: string): Promise<DirectoryLock | string> {
  let asked: number | undefined;
  let unknownPolls = 0;
  for (;;) {
    const lock = lockDirectory(directory);
    if (lock.held) return lock;
    unknownPolls = lock.holder === undefined ? unknownPolls + 1 : 0;
    if (unknownPolls > UNKNOWN_HOLDER_POLLS_MAX) {
      return (
        `the atoll up of ${directory} runs in another container, on another machine, or as another user; ` +
        "run atoll down there"
      );
    }
    const suspended = lock.holder === undefined ? undefined : suspension(lock.holder);
    if (suspended !== undefined) return `atoll up (process ${lock.holder}) ${suspended}`;
    if (lock.holder !== undefined && lock.holder !== asked) {
      asked = lock.holder;
      print(`Asking atoll up (process ${asked}) to stop its nodes...\n`);
      try {
        process.kill(asked, "SIGTERM");
      } catch (error) {
        if (codeOf(error) !== "ESRCH") return `cannot signal process ${asked}: ${messageOf(error)}`;
      }
    }
    await Bun.sleep(LOCK_POLL_MS);
  }
}

/** Returns the cluster or box in a directory. If there is none, prints that and returns the exit code. */
export function findCluster(
  name: string,
  directory: string,
): FoundCluster | { readonly box: string } | number {
  const layout = findLayout(directory);
  if (layout !== undefined) return { directory, layout };
  if (holdsBox(directory)) return { box: directory };
  return reportError(
    name,
    `there is no atoll up cluster in ${directory}; set its directory with --dir`,
  );
}

function print(text: string): void {
  writeText(1, text);
}
