/**
 * Performs the keeper's steps on a node of this box. The node may have changed since the keeper decided, so each step
 * reads its state again.
 */

import { messageOf } from "../base/attempt.ts";
import { manualFailoverTimeoutMs } from "../cluster/limits.ts";
import { isFailing } from "../keeper/chores.ts";
import type { Step } from "../keeper/effects.ts";
import { type NodeReport, reportOf } from "../keeper/report.ts";
import { poll } from "../remote/poll.ts";
import type { SlotRange } from "../resp/node-lines.ts";
import { isRunningJob } from "../resp/node-lines.ts";
import { recordsIn } from "../resp/reply.ts";
import type { NodeLink } from "./node-link.ts";

export type NodeStep = Exclude<Step, { kind: "restart" | "setAside" }>;

export interface StepModules {
  readonly link: Pick<NodeLink, "poll" | "call" | "failure">;
  /** Stops the node and deletes its directory. */
  readonly remove: () => Promise<void>;
}

const POLL_MS = 50;
const KNOWN_WITHIN_MS = 3000;
const SILENCE_MS_MAX = 10_000;
const RELEASED_WITHIN_MS = 5000;
const POLLS_PER_LINK_CHECK = 20;
/** The timeout for a slot migration. It is enough to transfer the 256 MB of one keeper step at 1 Mbit/s. */
const MOVED_WITHIN_MS = 3_600_000;
/**
 * How long to wait for a manual failover. The node gives up after its own timeout, but may still win an election that
 * began just before, hence the margin.
 */
const PROMOTED_WITHIN_MS = manualFailoverTimeoutMs + 3000;

/** Resolves when the step has ended, with the reason if it has failed. */
export async function takeStep(step: NodeStep, modules: StepModules): Promise<string | undefined> {
  try {
    const node = await pollFor(step, modules.link);
    if (node === "loading") return "the node is loading its data";
    if (node === "silent") return modules.link.failure?.message ?? "";
    return await perform(step, reportOf(node), modules);
  } catch (error) {
    return messageOf(error);
  }
}

/**
 * Polls the local node until it knows the step's other node (the primary to replicate, or the migration target), and
 * returns its state. A new node needs a moment to learn of the others, and a failed step would be retried only after a
 * long pause.
 */
async function pollFor(step: NodeStep, link: StepModules["link"]): ReturnType<NodeLink["poll"]> {
  const otherId =
    step.kind === "replicate" ? step.primaryId : step.kind === "move" ? step.targetId : undefined;
  let node!: Awaited<ReturnType<NodeLink["poll"]>>;
  const isKnown = async (): Promise<boolean> => {
    node = await link.poll();
    if (typeof node === "string" || otherId === undefined) return true;
    return node.view.some(({ id, isPrimary }) => id === otherId && isPrimary);
  };
  await poll(isKnown, KNOWN_WITHIN_MS, POLL_MS);
  return node;
}

async function perform(
  step: NodeStep,
  node: NodeReport,
  { link, remove }: StepModules,
): Promise<string | undefined> {
  const send = (...words: string[]): Promise<undefined> =>
    link.call("CLUSTER", ...words).then(() => undefined);
  const isEmpty =
    node.primaryId === undefined && node.slots.length === 0 && !node.hasKeys && !node.isMoving;
  const notEmpty = "the node is no longer an empty primary";
  switch (step.kind) {
    case "replicate":
      return isEmpty ? send("REPLICATE", step.primaryId) : notEmpty;
    case "release":
      if (node.primaryId !== step.primaryId) return "the node no longer replicates that primary";
      return release(link);
    case "failover":
      return node.primaryId === undefined ? undefined : failOver(node, link);
    case "move":
      return move(step.slots, step.targetId, link);
    case "claim":
      return send("ADDSLOTSRANGE", ...rangeWords(step.slots));
    case "removeNode":
      return isEmpty ? remove().then(() => undefined) : notEmpty;
  }
}

/** Detaches a replica. In a durable shard it replies TRYAGAIN until its primary has removed it from the member list. */
async function release(link: StepModules["link"]): Promise<string | undefined> {
  let problem: string | undefined;
  const hasEnded = async (): Promise<boolean> => {
    problem = await link.call("CLUSTER", "REPLICATE", "NO", "ONE").then(() => undefined, messageOf);
    return !problem?.includes("TRYAGAIN");
  };
  await poll(hasEnded, RELEASED_WITHIN_MS, POLL_MS);
  return problem;
}

function rangeWords(slots: readonly SlotRange[]): string[] {
  return slots.flatMap(({ first, last }) => [String(first), String(last)]);
}

async function failOver(node: NodeReport, link: StepModules["link"]): Promise<string | undefined> {
  // A replica that is not in sync would pause its primary's writes for seconds, and then time out.
  if (!node.isSynchronized) return "the replica is not in sync with its primary";
  await link.call("CLUSTER", "FAILOVER");
  const isPrimary = async (): Promise<boolean> => {
    const now = await link.poll();
    return typeof now === "object" && reportOf(now).primaryId === undefined;
  };
  if (await poll(isPrimary, PROMOTED_WITHIN_MS, POLL_MS)) return undefined;
  return "the replica did not catch up with its primary in time, or got too few votes";
}

async function move(
  slots: readonly SlotRange[],
  targetId: string,
  link: StepModules["link"],
): Promise<string | undefined> {
  const jobs = async () => recordsIn(await link.call("CLUSTER", "GETSLOTMIGRATIONS"));
  const earlier = new Set((await jobs()).map((job) => job.get("name")));
  await link.call("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", ...rangeWords(slots), "NODE", targetId);
  const deadlineMs = performance.now() + MOVED_WITHIN_MS;
  for (let polls = 1; ; polls++) {
    // Keep asking for a while, because the migration continues even when the node is too busy to reply.
    let list: Map<string, string>[] | undefined;
    const isAnswered = async (): Promise<boolean> => {
      list = await jobs().catch(() => undefined);
      return list !== undefined;
    };
    if (!(await poll(isAnswered, SILENCE_MS_MAX, POLL_MS))) return "the node does not reply";
    const job = list?.findLast((each) => !earlier.has(each.get("name")));
    if (job === undefined) return "the node has restarted";
    if (job.get("state") === "success") return undefined;
    if (!isRunningJob(job)) return job.get("message") || job.get("state");
    // A migration aborts by itself when the cluster marks its target as failed. If only the link between source and
    // target is broken, the box must cancel it.
    const node = polls % POLLS_PER_LINK_CHECK === 0 ? await link.poll() : "silent";
    const isCut =
      typeof node === "object" && node.view.some((line) => line.id === targetId && isFailing(line));
    if (isCut || performance.now() > deadlineMs) {
      await link.call("CLUSTER", "CANCELSLOTMIGRATIONS");
      return isCut
        ? "the source node cannot reach the target node"
        : "the slot migration has taken too long";
    }
    await Bun.sleep(POLL_MS);
  }
}
