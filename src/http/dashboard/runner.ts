/** Runs the dashboard's batches of commands on the nodes, and briefly remembers which nodes have failed. */

import { concat } from "../../base/bytes/bytes.ts";
import {
  dashboardBatchBytesMax,
  dashboardCallBytesMax,
  dashboardFailureKeptMs,
  dashboardHeldBytesMax,
  dashboardLineReplyMsMax,
  dashboardReplyMsMax,
  dashboardRetryMsMax,
} from "../../base/limits.ts";
import {
  type Batch,
  type BatchResult,
  type Failure,
  wholeFleet,
} from "../../dashboard/protocol.ts";
import { httpMemoryOf } from "../../node/clients/http-memory.ts";
import { Allowance, holdForTurn } from "../allowance.ts";
import type { DashboardModules } from "../context.ts";
import { type Channel, silent, timedOut } from "./channel.ts";
import { type BatchQueue, ConnectionPool } from "./connection-pool.ts";
import { dial, logIn, logInAgain, needsSocket, ownNode, type Route } from "./dial.ts";
import { type Plan, Policy, refused } from "./policy.ts";
import type { Session } from "./sessions.ts";

export interface RunOptions {
  /** That of the call. */
  readonly allowance: Allowance;
  /** The result comes within this time, also if the commands still run. */
  readonly withinMs?: number | undefined;
}

/** A batch on its way. */
interface Task extends RunOptions {
  readonly plan: Plan;
  readonly database: number;
  readonly queuedMs: number;
  /** `dropped`: nobody waits for it any more. */
  state: "waiting" | "sent" | "dropped";
}

/**
 * The garbage that is reported for a batch, for a command, and for each byte of its replies. The first is about four
 * times the truth: a page makes few calls, so it can afford to have its garbage collected before that takes much
 * memory.
 */
const youngBytesPerBatch = 128 * 1024;
const youngBytesPerCommand = 2000;
const copiesOfReplies = 3;

const lostLine = silent(
  "The connection was lost. The selected database was reset, and any open transaction was discarded.",
);
const loggedOut: Failure = { code: "denied", text: "The session has ended." };

export class Runner {
  private readonly pool: ConnectionPool;
  private readonly policy: Policy;
  private readonly held: Allowance;
  /** When nodes were last silent, by their address. */
  private readonly silentMs = new Map<string, number>();
  /** Each attempt would add to the node's ACL LOG. */
  private readonly denials = new WeakMap<Session, Map<string, Failure>>();

  constructor(private readonly modules: DashboardModules) {
    this.held = new Allowance(dashboardHeldBytesMax, httpMemoryOf(modules.node));
    this.pool = new ConnectionPool(modules.node);
    this.policy = new Policy(modules.node.commands);
  }

  /** Runs the batches of one call, whose replies have a common bound. */
  async withAllowance<Result>(work: (allowance: Allowance) => Promise<Result>): Promise<Result> {
    const allowance = new Allowance(dashboardCallBytesMax, this.held);
    try {
      return await work(allowance);
    } finally {
      holdForTurn(this.modules.node, allowance.takenBytes);
      allowance.release();
    }
  }

  /** In a later turn, because the session may have ended itself by a command that has no reply yet. */
  end(session: Session): void {
    this.modules.node.system.soon(() => this.pool.closeAll(session));
  }

  async run(route: Route, batch: Omit<Batch, "target">, options: RunOptions): Promise<BatchResult> {
    const { node } = this.modules;
    const { commands, line, database = 0 } = batch;
    if (route.session.hasEnded) return { failure: loggedOut };
    if (route.target === wholeFleet && node.plain === undefined)
      return { failure: refused("A sentinel has no data.") };
    const isOwn = route.target === ownNode || (route.target === wholeFleet && !node.cluster);
    const maySeemLocal = !route.source.isLocal && !isOwn;
    const plan = this.policy.judge(commands, { hasLine: line !== undefined, maySeemLocal });
    if ("code" in plan) return { failure: plan };
    const { pool } = this;
    const queue =
      line === undefined ? pool.shared(route, plan.readsReplica) : pool.line(route, line);
    if ("code" in queue) return { failure: queue };
    const queuedMs = node.clock.steadyMs();
    const task: Task = { ...options, plan, database, queuedMs, state: "waiting" };
    const { promise, resolve, reject } = Promise.withResolvers<Uint8Array | Failure>();
    const giveUp = (): void => {
      task.state = "dropped";
      resolve(timedOut);
    };
    if (options.withinMs !== undefined) this.unlessSettled(promise, options.withinMs, giveUp);
    if (!queue.isLine && queuedMs - (this.silentMs.get(route.target) ?? 0) < dashboardFailureKeptMs)
      this.unlessSettled(promise, dashboardRetryMsMax, () => task.state === "waiting" && giveUp());
    queue.enqueue(() => this.perform(queue, task)).then(resolve, reject);
    const outcome = await promise;
    const bytes = "code" in outcome ? 0 : outcome.length;
    const youngBytes = youngBytesPerBatch + youngBytesPerCommand * commands.length;
    node.system.garbage?.add(youngBytes + copiesOfReplies * bytes, bytes);
    return "code" in outcome ? { failure: outcome } : { replies: outcome };
  }

  /** Timers cannot be cancelled, and one that kept `action` would keep the replies. */
  private unlessSettled(
    promise: Promise<unknown>,
    milliseconds: number,
    action: (() => void) | undefined,
  ): void {
    const forget = (): void => {
      action = undefined;
    };
    promise.then(forget, forget);
    this.modules.node.system.after(milliseconds, () => action?.());
  }

  private async perform(queue: BatchQueue, task: Task): Promise<Uint8Array | Failure> {
    const { target, session } = queue.route;
    const isDropped = (): boolean => task.state === "dropped";
    // The batches behind one that has waited in vain do not wait again.
    const isLate = !queue.isLine && (this.silentMs.get(target) ?? 0) > task.queuedMs;
    if (isDropped() || isLate) return timedOut;
    if (session.hasEnded) return loggedOut;
    let outcome: Channel | Uint8Array | Failure = await this.channelOf(queue, task);
    if (!("code" in outcome)) {
      this.silentMs.delete(target);
      if (isDropped() || session.hasEnded) return timedOut;
      task.state = "sent";
      outcome = await this.send(outcome, queue.isLine, task);
      if (queue.isLine) {
        queue.hasState ||= task.plan.setsState;
        // The sender of this batch learns of the loss, but one that waits behind it does not.
        if ("code" in outcome && !queue.isOpen && queue.load === 1) queue.hasState = false;
        // Its silence may be a command that blocks.
        return outcome;
      }
    }
    if (outcome === timedOut) this.noteSilence(target);
    return outcome;
  }

  private async channelOf(queue: BatchQueue, task: Task): Promise<Channel | Failure> {
    const { route, channel: last } = queue;
    if (last !== undefined && queue.isOpen) {
      const failure = await this.checkLogin(queue, last, task);
      if (failure?.code === "denied") last.close();
      return failure ?? last;
    }
    if (queue.hasState) {
      queue.hasState = false;
      return lostLine;
    }
    const denials = this.denials.get(route.session) ?? new Map<string, Failure>();
    const channel =
      denials.get(route.target) ?? this.pool.connect(queue, () => dial(this.modules, route));
    if ("code" in channel) return channel;
    const failure = await logIn(channel, route);
    if (failure === undefined) return channel;
    channel.close();
    if (failure.code === "denied" && needsSocket(route)) {
      this.denials.set(route.session, denials.set(route.target, failure));
      this.modules.node.system.after(dashboardFailureKeptMs, () => denials.delete(route.target));
    }
    return failure;
  }

  private async checkLogin(
    queue: BatchQueue,
    channel: Channel,
    task: Task,
  ): Promise<Failure | undefined> {
    const { route } = queue;
    if (!needsSocket(route)) return undefined;
    if (!queue.hasState) return logInAgain(channel, route, silentMsMaxOf(queue.isLine, task));
    // A transaction may be open, so another connection asks.
    const result = await this.run(route, { commands: [] }, { allowance: task.allowance });
    return "failure" in result ? result.failure : undefined;
  }

  private async send(channel: Channel, isLine: boolean, task: Task): Promise<Uint8Array | Failure> {
    const { plan, database } = task;
    const silentMsMax = silentMsMaxOf(isLine, task);
    if (!isLine && database !== channel.database) {
      const selected = await channel.exchange([["SELECT", String(database)]], silentMsMax);
      if ("code" in selected) return selected;
      if (selected.error !== undefined) return refused(`SELECT has failed: ${selected.error}`);
      channel.database = database;
    }
    const allowance = new Allowance(dashboardBatchBytesMax, task.allowance);
    const parts: Uint8Array[] = [];
    let error: string | undefined;
    for (const commands of plan.parts) {
      if (error !== undefined) break;
      const replies = await channel.exchange(commands, silentMsMax, allowance);
      if ("code" in replies) {
        allowance.release();
        return replies;
      }
      parts.push(replies.bytes);
      error = replies.error;
    }
    if (task.state === "dropped") allowance.release();
    // If the node has no EXEC, the transaction is still open.
    if (!isLine && (plan.mayLeaveState || plan.parts.length > 1)) channel.close();
    if (parts.length < plan.parts.length) return refused(`MULTI has failed: ${error}`);
    return parts.length === 1 ? (parts[0] as Uint8Array) : concat(parts);
  }

  private noteSilence(target: string): void {
    if (target === ownNode) return;
    const nowMs = this.modules.node.clock.steadyMs();
    for (const [address, atMs] of this.silentMs)
      if (nowMs - atMs >= dashboardFailureKeptMs) this.silentMs.delete(address);
    this.silentMs.set(target, nowMs);
    this.pool.closeIdle(target);
  }
}

function silentMsMaxOf(isLine: boolean, { withinMs = 0 }: Task): number {
  return Math.max(isLine ? dashboardLineReplyMsMax : dashboardReplyMsMax, withinMs);
}
