/**
 * The pool of the dashboard's connections to nodes, each held by a `Lane`. It enforces the connection limits for all
 * sessions.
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
export class Lane {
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

export class Lanes {
  /** For each session, the lanes that can take each other's batches. */
  private readonly bySession = new Map<Session, Map<string, Lane[]>>();
  /** Those with a connection; some of these may have ended since the last tick. */
  private readonly open = new Set<Lane>();
  private isTickDue = false;

  constructor(private readonly node: BareNode) {}

  shared(route: Route, readsReplica: boolean): Lane {
    const lanes = this.groupOf(route, String(readsReplica));
    const free = lanes.find(({ load, isOpen }) => load === 0 && isOpen);
    if (free !== undefined) return free;
    if (lanes.length < dashboardSharedMax && lanes.every(({ load }) => load > 0))
      lanes.push(new Lane(route, false));
    return lanes.reduce((chosen, lane) => (lane.load < chosen.load ? lane : chosen));
  }

  line(route: Route, name: string): Lane | Failure {
    const lanes = this.groupOf(route, `line ${name}`);
    if (lanes[0] !== undefined && (lanes[0].isOpen || lanes[0].load > 0)) return lanes[0];
    const lines = this.of(route.session).filter((it) => it.isLine && (it.isOpen || it.load > 0));
    if (lines.length >= dashboardLinesMax && !closeQuietest(lines))
      return refused(
        `This session already has ${dashboardLinesMax} consoles that are waiting for replies. Try again when one has finished.`,
      );
    lanes[0] ??= new Lane(route, true);
    return lanes[0];
  }

  /** Gives the lane a new connection. Each kind, with and without a socket, has as many as the HTTP port. */
  connect(lane: Lane, dial: () => Channel): Channel | Failure {
    const countMax = this.node.configuration.get("http-max-connections");
    if (this.open.size >= countMax) {
      const hasSocket = needsSocket(lane.route);
      const same = [...this.open].filter((it) => it.isOpen && needsSocket(it.route) === hasSocket);
      if (same.length >= countMax && !closeQuietest(same.filter(({ isLine }) => !isLine)))
        return refused(
          `The dashboard has ${countMax} connections in use, which is its limit. Try again later, or raise http-max-connections.`,
        );
    }
    lane.channel = dial();
    this.open.add(lane);
    this.tickLater();
    return lane.channel;
  }

  closeIdle(target: string): void {
    for (const { route, load, isLine, channel } of this.open)
      if (route.target === target && load === 0 && !isLine) channel?.close();
  }

  closeAll(session: Session): void {
    for (const { channel } of this.of(session)) channel?.close();
    this.bySession.delete(session);
  }

  private of(session: Session): Lane[] {
    return [...(this.bySession.get(session)?.values() ?? [])].flat();
  }

  /** A node learns where a client is only when it is opened. So a session that moves gets other lanes. */
  private groupOf({ session, source, target }: Route, kind: string): Lane[] {
    const groups = this.bySession.get(session) ?? new Map<string, Lane[]>();
    const key = `${source.peer.remoteIp} ${target} ${kind}`;
    const lanes = groups.get(key) ?? [];
    if (lanes.length === 0) this.bySession.set(session, groups.set(key, lanes));
    this.tickLater();
    return lanes;
  }

  private tickLater(): void {
    if (this.isTickDue) return;
    this.isTickDue = true;
    this.node.system.after(tickMs, () => this.tick());
  }

  private tick(): void {
    this.isTickDue = false;
    const wasInUse = this.open.size > 0;
    for (const lane of this.open) {
      const { channel, load, isLine } = lane;
      channel?.tick(tickMs);
      const idleMsMax = isLine ? dashboardLineIdleMsMax : dashboardIdleMsMax;
      if (load === 0 && (channel?.quietMs ?? 0) > idleMsMax) channel?.close();
      if (!lane.isOpen && load === 0) this.open.delete(lane);
    }
    for (const groups of this.bySession.values()) forgetUnused(groups);
    if (this.open.size > 0) this.tickLater();
    // The last page was closed.
    else if (wasInUse) this.node.system.garbage?.collectAll();
  }
}

/** Closes the one that has been unused for the longest time. Returns false if all are in use. */
function closeQuietest(lanes: readonly Lane[]): boolean {
  const idle = lanes.flatMap(({ load, channel }) => (load === 0 && channel ? [channel] : []));
  idle.sort((left, right) => right.quietMs - left.quietMs)[0]?.close();
  return idle.length > 0;
}

function forgetUnused(groups: Map<string, Lane[]>): void {
  const lost: string[] = [];
  for (const [key, lanes] of groups) {
    if (lanes.some(({ isOpen, load }) => isOpen || load > 0)) continue;
    if (lanes[0]?.hasState) lost.push(key);
    else groups.delete(key);
  }
  for (const key of lost.slice(0, -dashboardLostLinesMax)) groups.delete(key);
}
