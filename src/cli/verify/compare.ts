/** The part of `atoll verify` that tells the nodes of a shard to compare their data, and prints the result. */
import { messageOf } from "../../base/attempt.ts";
import { quote } from "../../config/quoting.ts";
import { poll } from "../../remote/poll.ts";
import { type ComparisonStatus, readComparison } from "../../resp/comparison-info.ts";
import { infoNumber, infoText } from "../../resp/info-fields.ts";
import type { NodeLine } from "../../resp/node-lines.ts";
import {
  type Nodes,
  nameOf,
  type Outcome,
  POLL_MS,
  type Shard,
  say,
  WORK_MS_MAX,
} from "./nodes.ts";

/** An attempt fails while a node saves its data. The pauses between the attempts add up to about a minute. */
const ATTEMPTS_MAX = 15;
const PAUSE_STEP_MS = 500;
/** How long a replica may take to connect, or to begin a transfer. */
const LINK_MS_MAX = 30_000;

const MAJORITY_TEXT = `The differing node is not repaired automatically this time. Either an earlier comparison had no
majority, or that node already received a new copy of the data within the last day.
If it did, test the memory of its box.`;

/** `keepCommand` is the command that keeps the version of a node, without its address. */
export async function compareShard(
  nodes: Nodes,
  shard: Shard,
  keepCommand: string,
): Promise<Outcome> {
  const { primary, replicas } = shard;
  const namesOf = (ids: readonly string[]): string[] =>
    [primary, ...replicas].filter(({ id }) => ids.includes(id)).map(nameOf);
  if (replicas.length === 0) {
    say(`${nameOf(primary)} has no replica to compare its data with.`);
    return "good";
  }
  // Each comparison repairs at most one replica.
  for (let repairs = 0; repairs <= replicas.length; repairs++) {
    const status = await compare(nodes, shard);
    if (status === undefined)
      return (await hasOlderDifference(nodes, primary)) ? "bad" : "incomplete";
    const versions = status.versions.map(namesOf);
    if (versions.length === 1) {
      say(`The data is the same on ${versions[0]!.join(", ")}.`);
      if (await hasOlderDifference(nodes, primary)) return "bad";
      return versions[0]!.length > replicas.length ? "good" : "incomplete";
    }
    say(`The data differs. There are ${versions.length} versions:`);
    for (const names of versions) say(`  one on ${names.join(", ")}`);
    say(`The primary is ${nameOf(primary)}.`);
    await sayDifferences(nodes, primary, status);
    if (status.repairedId === undefined) {
      if (versions.slice(1).every((names) => names.length < versions[0]!.length))
        say(MAJORITY_TEXT);
      say(
        "Nothing was overwritten. Look at these keys on each node; on a replica, send READONLY first.",
      );
      say("Then keep one version, which replaces all data on the other nodes:");
      for (const [name] of versions) say(`  ${keepCommand} ${name}`);
      return "bad";
    }
    say(
      `${namesOf([status.repairedId])[0]} is in the minority, and will receive a new copy of the data.`,
    );
  }
  return "bad";
}

async function hasOlderDifference(nodes: Nodes, primary: NodeLine): Promise<boolean> {
  const count = readComparison(await nodes.info(primary))?.differingCount ?? 0;
  if (count > 0)
    say(
      "A node that was left out of this comparison had different data when it was last compared.",
    );
  return count > 0;
}

async function sayDifferences(
  nodes: Nodes,
  primary: NodeLine,
  status: ComparisonStatus,
): Promise<void> {
  if (status.doFunctionsDiffer) say("The function libraries differ.");
  try {
    const { items: keys } = await nodes.call(primary, "CLUSTER", "VERIFY", "KEYS");
    if (keys.length > 0) say("These keys differ, and there may be more:");
    for (const { items } of keys) say(`  ${quote(items[1]!.text)} in database ${items[0]!.text}`);
  } catch (error) {
    say(`The keys that differ cannot be listed: ${messageOf(error)}.`);
  }
}

/** Says which nodes were left out, and why. Returns undefined if nothing was compared. */
async function compare(nodes: Nodes, shard: Shard): Promise<ComparisonStatus | undefined> {
  const { primary } = shard;
  let members = [primary, ...shard.replicas];
  let status: ComparisonStatus | undefined;
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    await Bun.sleep(attempt * PAUSE_STEP_MS);
    members = await ableMembers(nodes, members);
    if (!members.includes(primary) || members.length < 2) return undefined;
    await nodes.call(primary, "CLUSTER", "VERIFY", "DATA");
    const hasEnded = async (): Promise<boolean> => {
      status = readComparison(await nodes.info(primary));
      return !status?.isRunning;
    };
    if (!(await poll(hasEnded, WORK_MS_MAX, POLL_MS))) break;
    const comparedIds = status?.failure === undefined ? status?.versions.flat() : [];
    if (members.every(({ id }) => comparedIds?.includes(id))) return status;
  }
  const reason = status?.failure ?? "not all replicas took part";
  say(`${nameOf(primary)} could not compare its data, because ${reason}.`);
  return undefined;
}

async function ableMembers(nodes: Nodes, members: readonly NodeLine[]): Promise<NodeLine[]> {
  const able: NodeLine[] = [];
  for (const member of members) {
    const obstacle = await obstacleOf(nodes, member).catch(messageOf);
    if (obstacle === undefined) able.push(member);
    else say(`The data of ${nameOf(member)} is not compared: ${obstacle}.`);
  }
  return able;
}

async function obstacleOf(nodes: Nodes, member: NodeLine): Promise<string | undefined> {
  const status = readComparison(await nodes.info(member));
  if (status === undefined) return "that needs Atoll in a site or in the durable mode";
  if (!status.isOn) return "cluster-compare-data is off";
  return (await untilLinked(nodes, member)) ? undefined : "it has no link to its primary";
}

/** Waits until a replica follows its primary. Returns false if it neither does so nor receives data. */
export async function untilLinked(nodes: Nodes, member: NodeLine): Promise<boolean> {
  let isLinked = false;
  let activeMs = performance.now();
  const isDecided = async (): Promise<boolean> => {
    const info = await nodes.info(member);
    isLinked = infoText(info, "master_link_status") !== "down";
    if (infoNumber(info, "master_sync_in_progress") || infoNumber(info, "loading"))
      activeMs = performance.now();
    return isLinked || performance.now() - activeMs > LINK_MS_MAX;
  };
  await poll(isDecided, WORK_MS_MAX, POLL_MS);
  return isLinked;
}
