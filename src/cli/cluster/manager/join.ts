/**
 * Lets the cluster manager wait until nodes have joined, agree with each other, or serve their slots. Every wait has a
 * time limit.
 */

import { type FailoverVerdict, judgeFailover } from "../../../deployment/findings/single-shard.ts";
import { doSignaturesAgree } from "../../../deployment/findings/views.ts";
import type { ManagedNode } from "../../../remote/managed-node.ts";
import { poll } from "../../../remote/poll.ts";
import { readClusterFacts } from "../../../resp/cluster-info.ts";
import { infoText } from "../../../resp/info-fields.ts";
import { type NodeLine, parseClusterNodes, slotSignature } from "../../../resp/node-lines.ts";
import { meet } from "./addresses.ts";
import type { ClusterManager } from "./manager.ts";
import type { ClusterTool } from "./tool.ts";

const POLL_MS = 100;
const POLLS_PER_DOT = 10;
/** After so many dots, nodes that cannot reach each other are listed. */
const DOTS_BEFORE_WARNING = 10;
/** A wait fails when the nodes have learned nothing about each other for this time. */
const PROGRESS_WITHIN_MS = 60_000;
const AGREED_WITHIN_MS = 5000;
/** Nodes usually learn about a new one within this time. */
const GOSSIP_MS = 1500;

/** What each node says about all nodes. Empty for a node that does not say. */
export type Views = ReadonlyMap<ManagedNode, readonly NodeLine[]>;

function askAll(tool: ClusterTool, topic: "INFO" | "NODES"): Promise<(string | undefined)[]> {
  return Promise.all(tool.nodes.map((node) => tool.view(node, topic)));
}

function parseViews({ nodes }: ClusterTool, texts: readonly (string | undefined)[]): Views {
  return new Map(nodes.map((node, at) => [node, parseClusterNodes(texts[at] ?? "")]));
}

export async function viewsOf(tool: ClusterTool): Promise<Views> {
  return parseViews(tool, await askAll(tool, "NODES"));
}

/** Returns true if all nodes have the same view of who owns which slots. */
export function doAgree(views: Views): boolean {
  return doSignaturesAgree(Array.from(views.values(), slotSignature));
}

/** Waits until all nodes agree. Returns false, after printing why, if they will not. */
export function waitForJoin(tool: ClusterTool): Promise<boolean> {
  tool.print("Waiting for the cluster to join\n");
  return waitForViews(tool, doAgree, "not all nodes joined the cluster");
}

/**
 * Prints dots until `isDone` holds. A large cluster on slow links gets the time that it needs, as long as it makes
 * progress. Returns false if a node is lost, or after reporting `problem`.
 */
export async function waitForViews(
  tool: ClusterTool,
  isDone: (views: Views) => boolean,
  problem: string,
): Promise<boolean> {
  const startedAt = performance.now();
  let best = { known: 0, at: startedAt };
  for (let polls = 1; ; polls++) {
    const texts = await askAll(tool, "NODES");
    const views = parseViews(tool, texts);
    if (isDone(views)) break;
    if (texts.includes(undefined)) return false;
    const known = knowledge(views);
    const at = performance.now();
    // A replica that loads its data says nothing until it has finished.
    const isLoading = texts.some((text) => text?.startsWith("LOADING"));
    if (known > best.known || isLoading) best = { known: Math.max(known, best.known), at };
    if (at - best.at > PROGRESS_WITHIN_MS) {
      tool.print("\n");
      tool.giveUp(`${problem} within ${Math.round((at - startedAt) / 1000)} s`);
      return false;
    }
    if (polls % POLLS_PER_DOT === 0) tool.print(".");
    if (polls % (POLLS_PER_DOT * DOTS_BEFORE_WARNING) === 0) reportBrokenLinks(tool, views);
    await Bun.sleep(POLL_MS);
  }
  tool.print("\n");
  return true;
}

/** Counts the members and the roles that the nodes know. It has an upper bound, so it cannot rise forever. */
function knowledge(views: Views): number {
  const members = [...views.values()].flat().filter(({ flags }) => !flags.includes("handshake"));
  return members.length + members.filter((line) => line.slots.length > 0 || !line.isPrimary).length;
}

/**
 * A new cluster serves clients only after its nodes know the owners of all slots. Returns false if it does not in time.
 */
export function untilServed(tool: ClusterTool, withinMs: number): Promise<boolean> {
  return poll(async () => {
    const infos = await askAll(tool, "INFO");
    return infos.every((info) => info === undefined || infoText(info, "cluster_state") === "ok");
  }, withinMs);
}

/** Waits until the replicas of a single shard could take over, if they are asked to vote. */
export async function untilProtected(tool: ClusterTool, withinMs: number): Promise<void> {
  await poll(async () => {
    const verdict = await failoverOf(tool);
    return verdict === undefined || verdict.isOff || verdict.isAutomatic;
  }, withinMs);
}

export async function failoverOf(tool: ClusterTool): Promise<FailoverVerdict | undefined> {
  return judgeFailover((await askAll(tool, "INFO")).map((info) => readClusterFacts(info ?? "")));
}

/** Waits in silence. */
export async function untilNodesAgree(tool: ClusterTool): Promise<void> {
  await poll(async () => doAgree(await viewsOf(tool)), AGREED_WITHIN_MS);
}

/**
 * Returns the nodes that others cannot reach, with those others. In their views, such a node is in handshake or has
 * disappeared again.
 */
export function brokenLinks(views: Views): Map<ManagedNode, ManagedNode[]> {
  const broken = new Map<ManagedNode, ManagedNode[]>();
  for (const [node, view] of views) {
    const joined = view
      .filter(({ isConnected, flags }) => isConnected && !flags.includes("handshake"))
      .map(({ id }) => id);
    for (const other of views.keys()) {
      if (other === node || joined.includes(other.id)) continue;
      broken.set(other, [...(broken.get(other) ?? []), node]);
    }
  }
  return broken;
}

/**
 * Waits in silence until all nodes are connected to each other. A node that was removed less than a minute ago is
 * ignored when others name it, so each node has to meet it.
 */
export async function untilAllConnected(manager: ClusterManager): Promise<void> {
  const areConnected = async (): Promise<boolean> => brokenLinks(await viewsOf(manager)).size === 0;
  if (await poll(areConnected, GOSSIP_MS)) return;
  for (const [node, others] of brokenLinks(await viewsOf(manager))) {
    for (const other of others) await meet(manager, other, node);
  }
  await poll(areConnected, AGREED_WITHIN_MS - GOSSIP_MS);
}

function reportBrokenLinks(tool: ClusterTool, views: Views): void {
  const broken = brokenLinks(views);
  if (broken.size === 0) return;
  tool.print("\n");
  tool.log("error", `Warning: ${broken.size} node(s) may be unreachable\n`);
  for (const [{ host, busPort }, from] of broken) {
    tool.log(
      "error",
      ` - The port ${busPort} of node ${host} may be unreachable from:\n` +
        from.map(({ address }) => `   ${address}\n`).join("") +
        "Cluster bus ports must be reachable by every node.\n" +
        "Remember that cluster bus ports are different from standard instance ports.\n",
    );
  }
}
