/**
 * The pool of the dashboard's connections to nodes, each held by a `BatchQueue`. It enforces the connection limits for
 * all sessions.
 */
import {
  dashboardIdleMsMax,
  dashboardLineIdleMsMax,
  dashboardLinesMax,
  dashboardLostLinesMax,
  dashboardSharedMax,
} from "../../base/limits.ts";
import type { Failure } from "../../dashboard/protocol.ts";
import type { BareNode } from "../../node/bare-node.ts";
import type { Channel } from "./channel.ts";
import { needsSocket, type Route } from "./dial.ts";
import { refused } from "./policy.ts";
import type { Session } from "./sessions.ts";

const tickMs = 500;

/** Batches that run one after the other on one connection. */
export class BatchQueue {
  channel: Channel | undefined;
  /** True for a line whose connection has a state. It stays so after a loss, until a batch has learnt of that. */
  hasState = false;
  /** The batches that run or wait. */
  load = 0;
  private last: Promise<unknown> = Promise.resolve();

  constructor(
    readonly route: Route,
    readonly isLine: boolean,
  ) {}

  get isOpen(): boolean {
    return this.channel !== undefined && this.channel.failure === undefined;
  }

  enqueue<Result>(task: () => Promise<Result>): Promise<Result> {
    this.load++;
    const result = this.last.then(task).finally(() => this.load--);
    // It must not keep the replies.
    this.last = result.then(ignore, ignore);
    return result;
  }
}

function ignore(): void {}

export class ConnectionPool {
  /** For each session, the queues that can take each other's batches. */
  private readonly bySession = new Map<Session, Map<string, BatchQueue[]>>();
  /** Those with a connection; some of these may have ended since the last tick. */
  private readonly open = new Set<BatchQueue>();
  private isTickDue = false;

  constructor(private readonly node: BareNode) {}

  shared(route: Route, readsReplica: boolean): BatchQueue {
    const queues = this.groupOf(route, String(readsReplica));
    const free = queues.find(({ load, isOpen }) => load === 0 && isOpen);
    if (free !== undefined) return free;
    if (queues.length < dashboardSharedMax && queues.every(({ load }) => load > 0))
      queues.push(new BatchQueue(route, false));
    return queues.reduce((chosen, queue) => (queue.load < chosen.load ? queue : chosen));
  }

  line(route: Route, name: string): BatchQueue | Failure {
    const queues = this.groupOf(route, `line ${name}`);
    if (queues[0] !== undefined && (queues[0].isOpen || queues[0].load > 0)) return queues[0];
    const lines = this.of(route.session).filter((it) => it.isLine && (it.isOpen || it.load > 0));
    if (lines.length >= dashboardLinesMax && !closeQuietest(lines))
      return refused(
        `This session already has ${dashboardLinesMax} consoles that are waiting for replies. ` +
          "Try again when one has finished.",
      );
    queues[0] ??= new BatchQueue(route, true);
    return queues[0];
  }

  /** Gives the queue a new connection. Each kind, with and without a socket, has as many as the HTTP port. */
  connect(queue: BatchQueue, dial: () => Channel): Channel | Failure {
    const countMax = this.node.configuration.get("http-max-connections");
    if (this.open.size >= countMax) {
      const hasSocket = needsSocket(queue.route);
      const same = [...this.open].filter((it) => it.isOpen && needsSocket(it.route) === hasSocket);
      if (same.length >= countMax && !closeQuietest(same.filter(({ isLine }) => !isLine)))
        return refused(
          `The dashboard has ${countMax} connections in use, which is its limit. ` +
            "Try again later, or raise http-max-connections.",
        );
    }
    queue.channel = dial();
    this.open.add(queue);
    this.tickLater();
    return queue.channel;
  }

  closeIdle(target: string): void {
    for (const { route, load, isLine, channel } of this.open)
      if (route.target === target && load === 0 && !isLine) channel?.close();
  }

  closeAll(session: Session): void {
    for (const { channel } of this.of(session)) channel?.close();
    this.bySession.delete(session);
  }

  private of(session: Session): BatchQueue[] {
    return [...(this.bySession.get(session)?.values() ?? [])].flat();
  }

  /** A node learns where a client is only when it is opened. So a session that moves gets other queues. */
  private groupOf({ session, source, target }: Route, kind: string): BatchQueue[] {
    const groups = this.bySession.get(session) ?? new Map<string, BatchQueue[]>();
    const key = `${source.peer.remoteIp} ${target} ${kind}`;
    const queues = groups.get(key) ?? [];
    if (queues.length === 0) this.bySession.set(session, groups.set(key, queues));
    this.tickLater();
    return queues;
  }

  private tickLater(): void {
    if (this.isTickDue) return;
    this.isTickDue = true;
    this.node.system.after(tickMs, () => this.tick());
  }

  private tick(): void {
    this.isTickDue = false;
    const wasInUse = this.open.size > 0;
    for (const queue of this.open) {
      const { channel, load, isLine } = queue;
      channel?.tick(tickMs);
      const idleMsMax = isLine ? dashboardLineIdleMsMax : dashboardIdleMsMax;
      if (load === 0 && (channel?.quietMs ?? 0) > idleMsMax) channel?.close();
      if (!queue.isOpen && load === 0) this.open.delete(queue);
    }
    for (const groups of this.bySession.values()) forgetUnused(groups);
    if (this.open.size > 0) this.tickLater();
    // The last page was closed.
    else if (wasInUse) this.node.system.garbage?.collectAll();
  }
}

/** Closes the one that has been unused for the longest time. Returns false if all are in use. */
function closeQuietest(queues: readonly BatchQueue[]): boolean {
  const idle = queues.flatMap(({ load, channel }) => (load === 0 && channel ? [channel] : []));
  idle.sort((left, right) => right.quietMs - left.quietMs)[0]?.close();
  return idle.length > 0;
}

function forgetUnused(groups: Map<string, BatchQueue[]>): void {
  const lost: string[] = [];
  for (const [key, queues] of groups) {
    if (queues.some(({ isOpen, load }) => isOpen || load > 0)) continue;
    if (queues[0]?.hasState) lost.push(key);
    else groups.delete(key);
  }
  for (const key of lost.slice(0, -dashboardLostLinesMax)) groups.delete(key);
}
