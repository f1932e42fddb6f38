/** `atoll status` and `atoll down`: show and stop a cluster of `atoll up` from another terminal. */

import { messageOf } from "../../base/attempt.ts";
import { holdsBox, SERVICE_DIRECTORY } from "../../box/paths.ts";
import { codeOf } from "../../io/system-error.ts";
import { comparisonReport, comparisonText } from "../../resp/comparison-info.ts";
import { uplinkAmong, uplinkText } from "../../resp/uplink-info.ts";
import { addressLines, servedPorts } from "../../supervisor/dashboard.ts";
import { DIRECTORY } from "../../supervisor/directory.ts";
import { type DirectoryLock, lockDirectory } from "../../supervisor/lock.ts";
import { NodeProcess } from "../../supervisor/node.ts";
import { suspension } from "../../supervisor/processes.ts";
import { NodeStop } from "../../supervisor/stop.ts";
import { suggest } from "../../supervisor/texts.ts";
import { clientVariable } from "../../terminal/environment.ts";
import { writeText } from "../../terminal/visible.ts";
import { judgeFailover } from "../../deployment/findings/single-shard.ts";
import { reportError } from "../shared/own-options.ts";
import { readCommand } from "./command.ts";
import { durableText } from "./durable-status.ts";
import { findLayout, type Layout, placesOf } from "./layout.ts";
import { storedPassword } from "./sentinel/files.ts";
import { describeNode, passwordProblem, StatusProbe } from "./status.ts";
import { summarize } from "./summary.ts";

const PROBE_TIMEOUT_MS = 2_000;
const LOCK_POLL_MS = 100;
/** A holder that is just ending cannot be found either, but its lock goes soon. */
const UNKNOWN_HOLDER_POLLS_MAX = 20;

const STATUS_HELP = `usage: atoll status [--dir PATH] [--strict]

Shows the nodes of the cluster or Sentinel setup in PATH (default ./${DIRECTORY}), and the
address of their dashboard.
The exit code is 0 when all nodes reply, the state is ok, and no copy is known to be damaged.
The password is that of REDISCLI_AUTH or VALKEYCLI_AUTH in the environment, or else the one in
the files of a Sentinel setup.

For a box of atoll up --join it shows all boxes, and the next step or what is awaited. It needs no
password there. Without ./${DIRECTORY}, the default is the service's box in ${SERVICE_DIRECTORY}.
The exit code is also 1 if some slot refuses writes. With --strict it is 0 only if the site is
healthy: it would survive the loss of any one box now.
`;

const DOWN_HELP = `usage: atoll down [--dir PATH]

Saves the data of the cluster or Sentinel setup in PATH (default ./${DIRECTORY}) and stops all
nodes. atoll up starts them again.

A box of atoll up --join first lets replicas on other boxes take over. It stays a member.
`;

interface FoundCluster {
  readonly directory: string;
  readonly layout: Layout;
}

/** Returns the exit code: 0 when every node responds and reports that the cluster is ok. */
export async function status(argv: readonly string[]): Promise<number> {
  const command = readCommand("status", argv, STATUS_HELP, { strict: { type: "boolean" } });
  if (typeof command === "number") return command;
  const isStrict = command.values.strict === true;
  const found = findCluster("status", command.directory);
  if (typeof found === "number") return found;
  if ("box" in found) return (await import("./box-status.ts")).boxStatus(found.box, isStrict);
  if (isStrict) return reportError("status", "--strict is for a box of atoll up --join");
  const password = passwordFor(found);
  const nodes = await Promise.all(
    placesOf(found.directory, found.layout).map(async (place) => {
      const probe = new StatusProbe(place, PROBE_TIMEOUT_MS, password);
      const reading = await probe.read();
      probe.close();
      const { failure, clusterInfo } = probe;
      return { place, reading, running: NodeProcess.find(place), failure, clusterInfo };
    }),
  );
  for (const { place, reading, running, failure } of nodes) {
    const plain = place.plainPort === undefined ? "" : ` | plain port ${place.plainPort}`;
    print(`${place.host}:${place.port}  ${describeNode(reading, running?.pid, failure)}${plain}\n`);
  }
  const failover = judgeFailover(nodes.map(({ clusterInfo }) => clusterInfo));
  if (failover?.isOff === false) print(`${failover.text}\n`);
  const durable = durableText(nodes.map(({ reading }) => reading?.durable));
  if (durable !== undefined) print(`Durable writes: ${durable}.\n`);
  const comparisons = nodes.flatMap(({ reading }) => reading?.comparison ?? []);
  if (comparisons.length > 0)
    print(`Copies: ${comparisonText(comparisons.map(comparisonReport), nodes.length)}.\n`);
  const uplink = uplinkAmong(nodes.map(({ reading }) => reading?.uplink));
  if (uplink !== undefined) print(`Uplink: ${uplinkText(uplink)}.\n`);
  for (const { place, reading } of nodes) {
    for (const clause of [reading?.fault, reading?.hiddenSamples])
      if (clause) print(`The node on port ${place.port} ${clause}\n`);
  }
  const answering = nodes.flatMap(({ reading, running }) => (reading && running) ?? []);
  for (const line of addressLines(servedPorts(answering), 0)) print(`${line}\n`);
  const { health, load, isOk } = summarize(
    found.layout,
    nodes.map(({ reading }) => reading),
  );
  const problem = nodes.map(({ failure }) => passwordProblem(failure)).find(Boolean);
  print(problem ? `state unknown: a node ${problem}\n` : `${health} | ${load}\n`);
  if (nodes.some(({ running }) => running === undefined)) {
    const options = found.layout.sentinel ? ["--sentinel"] : [];
    print(`${suggest("up", found.directory, ...options)} starts the nodes that are down.\n`);
  }
  return isOk ? 0 : 1;
}

function passwordFor({ directory, layout }: FoundCluster): string | undefined {
  return clientVariable("AUTH") ?? (layout.sentinel && storedPassword(placesOf(directory, layout)));
}

/** Returns the exit code: 0 when no node is running any more. */
export async function down(argv: readonly string[]): Promise<number> {
  const command = readCommand("down", argv, DOWN_HELP, {});
  if (typeof command === "number") return command;
  const found = findCluster("down", command.directory);
  if (typeof found === "number") return found;
  const lock = await acquireLock("box" in found ? found.box : found.directory);
  if (typeof lock === "string") return reportError("down", lock);
  try {
    const left =
      "box" in found
        ? (await import("../../box/nodes.ts")).leftNodes(found.box)
        : {
            places: placesOf(found.directory, found.layout),
            login: { password: passwordFor(found) },
          };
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
    return (await stop.run()) ? 0 : 1;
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
      return `the atoll up of ${directory} runs in another container, on another machine, or as another user; run atoll down there`;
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
function findCluster(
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
