/**
 * The dashboard's API calls `start-job`, `job` and `stop-job`. A job is one run of an action, such as a rebalance. A
 * node runs one job at a time, and remembers the last one.
 */

import { messageOf } from "../../../base/attempt.ts";
import { toByteText } from "../../../base/bytes/bytes.ts";
import {
  jobLineLengthMax,
  jobStallMsMax,
  jobWatchMs,
  toolStopMsMax,
} from "../../../base/limits.ts";
import { durationText } from "../../../base/text/duration.ts";
import { logText, printableUnicode } from "../../../base/text/printable.ts";
import { nodesIn, obstacleTo, sentinelCount } from "../../../dashboard/action-plans.ts";
import { actionCommands, rightName } from "../../../dashboard/action-rights.ts";
import type { Action, Job } from "../../../dashboard/protocol.ts";
import { type Fleet, nodeAt } from "../../../deployment/fleet.ts";
import type { BareNode } from "../../../node/bare-node.ts";
import type { Census } from "../census/census.ts";
import { CallRefusal, type Visitor } from "../visitor.ts";
import { addNode, failOverInCluster, rebalance, removeNode } from "./cluster.ts";
import { failOverGroup, failOverServers } from "./failover.ts";
import { save } from "./save.ts";
import { JobFailure, Work, type WorkModules } from "./work.ts";

export interface JobsModules extends WorkModules {
  readonly node: Pick<BareNode, "clock" | "system" | "log">;
  readonly census: Pick<Census, "patientFleet">;
}

interface Entry extends Pick<Job, "id" | "action" | "user"> {
  readonly fleetKind: Fleet["kind"];
  readonly startedMs: number;
  /** By a user. */
  isStopped?: boolean;
  /** Dropped at the end, with the user's password. */
  work: Work | undefined;
  result?: Pick<Job, "state" | "progress" | "summary" | "lines"> & { readonly endedMs: number };
}

export class Jobs {
  private last: Entry | undefined;

  constructor(private readonly modules: JobsModules) {}

  /** `peer` is the visitor's address, for the log. Throws a `CallRefusal` if the job does not begin. */
  async start(visitor: Visitor, action: Action, peer: string): Promise<Job> {
    const { census, node } = this.modules;
    const fleet = await census.patientFleet(visitor);
    const lack = lackOf(visitor, fleet.kind, action);
    if (lack !== undefined) throw lack;
    if (action.kind === "failover" && fleet.kind === "servers" && (await isMonitored(visitor)))
      throw new CallRefusal(
        409,
        "Sentinels manage these servers. Start the failover from a sentinel.",
      );
    // Only now, so that nothing is awaited between this check and the start.
    if (this.last?.work !== undefined)
      throw new CallRefusal(409, "Another action is running. Wait until it has ended.");
    // The cluster tool logs in to every node.
    if (fleet.kind === "cluster" && fleet.nodes.some(({ problem }) => problem?.needsApproval))
      throw new CallRefusal(
        409,
        "This action sends your password to all nodes. Approve them in the overview first.",
      );
    const obstacle = obstacleTo(action, fleet);
    if (obstacle !== undefined) throw new CallRefusal(409, obstacle);
    const work = new Work(fleet, visitor, this.modules);
    // The time keeps it different from those before a restart.
    const id = Math.max(Math.floor(node.clock.nowMs()), (this.last?.id ?? 0) + 1);
    const { user } = visitor;
    this.last = { id, action, user, fleetKind: fleet.kind, startedMs: work.nowMs, work };
    this.log(
      "notice",
      `${callerText(visitor, peer)} starts ${JSON.stringify(action).slice(0, jobLineLengthMax)}`,
    );
    void this.run(this.last, work);
    return this.describe(this.last);
  }

  job(visitor: Visitor): Job | null {
    const { last } = this;
    const isShown = last !== undefined && !lackOf(visitor, last.fleetKind, last.action);
    return isShown ? this.describe(last) : null;
  }

  /** What has been done stays. A slot that is moving is completed, or stays with its owner. */
  stop(visitor: Visitor, id: number, peer: string): null {
    const entry = this.job(visitor)?.id === id ? this.last : undefined;
    if (entry?.work === undefined) throw new CallRefusal(409, "This action is not running.");
    entry.isStopped = true;
    this.log("notice", `${callerText(visitor, peer)} stops the action`);
    entry.work.stop(
      "The action was stopped. The changes that it had already made remain in effect.",
    );
    return null;
  }

  private async run(entry: Entry, work: Work): Promise<void> {
    this.watch(entry, 0);
    const { state, summary } = await perform(entry.action, work).then(
      (summary) => ({ state: "done" as const, summary }),
      (reason) => ({
        state: entry.isStopped ? ("stopped" as const) : ("failed" as const),
        summary: reason instanceof JobFailure ? reason.message : `Failed: ${messageOf(reason)}.`,
      }),
    );
    const { progress, lines, nowMs } = work;
    entry.result = { state, summary, progress, lines, endedMs: nowMs };
    entry.work = undefined;
    this.log(state === "done" ? "notice" : "warning", `${entry.action.kind} ${state}: ${summary}`);
  }

  /** Ends a job that makes no progress, and a tool that does not stop. */
  private watch(entry: Entry, stoppingMs: number): void {
    const { work } = entry;
    if (work === undefined) return;
    if (work.isStalled)
      work.stop(`Stopped after ${durationText(jobStallMsMax / 1000)} without progress.`);
    if (stoppingMs > toolStopMsMax) work.tool?.signal("SIGKILL");
    const next = work.stopReason === undefined ? 0 : stoppingMs + jobWatchMs;
    this.modules.node.system.after(jobWatchMs, () => this.watch(entry, next));
  }

  private describe({ id, action, user, startedMs, work, result }: Entry): Job {
    const nowMs = this.modules.node.clock.monotonicMs();
    const { summary, progress, lines } = result ?? work!;
    const endedMs = result?.endedMs ?? nowMs;
    const state = result?.state ?? "running";
    const times = { tookMs: endedMs - startedMs, endedAgoMs: nowMs - endedMs };
    return { id, action, user, state, summary, progress, lines, ...times };
  }

  private log(level: "notice" | "warning", text: string): void {
    this.modules.node.log[level](`Dashboard: ${logText(toByteText(text))}`);
  }
}

function callerText({ user }: Visitor, peer: string): string {
  return `user '${printableUnicode(user)}' at ${peer}`;
}

function lackOf(visitor: Visitor, kind: Fleet["kind"], action: Action): CallRefusal | undefined {
  const commands = actionCommands[kind][action.kind];
  if (commands === undefined)
    return new CallRefusal(400, "This action is not available for this kind of deployment.");
  const missing = commands.filter((command) => !visitor.may(command)).map(rightName);
  if (missing.length === 0) return undefined;
  return new CallRefusal(403, `This user may not run ${missing.join(", ")}.`);
}

async function isMonitored(visitor: Visitor): Promise<boolean> {
  if (!visitor.may(sentinelCount)) return false;
  const replies = await visitor.ask(visitor.ownAddress, [sentinelCount]);
  return Array.isArray(replies) && Number(replies[0]?.items[1]?.text) > 0;
}

async function perform(action: Action, work: Work): Promise<string> {
  const { fleet } = work;
  const nodes = [...new Set(nodesIn(action))].map((address) => nodeAt(fleet, address)!);
  switch (action.kind) {
    case "failover":
      return fleet.kind === "cluster"
        ? failOverInCluster(work, nodes[0]!, action.mode)
        : failOverServers(work, nodes[0]!, action.mode !== "safe");
    case "sentinel-failover":
      return failOverGroup(work, action.group);
    case "add-node":
      return addNode(work, action.address, nodes[0]);
    case "remove-node":
      return removeNode(work, nodes[0]!);
    case "rebalance":
      return rebalance(work);
    case "save":
      return save(work, nodes);
  }
}
