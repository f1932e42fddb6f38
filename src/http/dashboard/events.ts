/**
 * The dashboard's API call `events`: returns this node's event history, plus the events that only other nodes have
 * recorded.
 */
import { catchUpMs, eventNodesPerCall, eventsRetryMs, eventsWaitMs } from "../../base/limits.ts";
import type { Words } from "../../dashboard/protocol.ts";
import type { Fleet, FleetNode } from "../../deployment/fleet.ts";
import type { BareNode } from "../../node/bare-node.ts";
import type { EventLog } from "../../node/history/event-log.ts";
import type { HistoryEvent } from "../../resp/history.ts";
import { eldestOf, mergeEvents, type Testimony } from "./event-merge.ts";
import { placeEvents, readEventList } from "./event-replies.ts";
import { CallRefusal, type Visitor } from "./visitor.ts";

type EventParts = Pick<BareNode, "clock" | "system">;

/** What is kept of another node. Times are those of our steady clock. */
interface Report extends Testimony {
  /** It is asked again from then on, when its turn comes. */
  readonly dueMs: number;
  /** `stateOf` when it was asked. */
  readonly state: string;
  /** A shorter one shows a restart. */
  readonly uptimeSeconds: number;
  readonly isAsked: boolean;
}

const historyEvents: Words = ["HISTORY", "EVENTS"];

export function sentinelEvents(visitor: Visitor, log: EventLog): HistoryEvent[] {
  requireRights(visitor, [["SENTINEL", "MASTERS"]]);
  const list = log.list();
  return placeEvents(list, visitor.ownAddress, list.nowMs);
}

function requireRights(visitor: Visitor, commands: readonly Words[]): void {
  const missing = commands.find((command) => !visitor.may(command));
  if (missing !== undefined)
    throw new CallRefusal(403, `This user may not run ${missing.join(" ")}.`);
}

/**
 * The first call asks all nodes. Later ones ask those whose state in the fleet has changed, and a few others in turn. A
 * reply that comes too late counts for the next call.
 */
export class FleetEvents {
  /** Each user may have other rights on each node. */
  private readonly reports = new WeakMap<Visitor, Map<string, Report>>();

  constructor(private readonly node: EventParts) {}

  async list(visitor: Visitor, fleet: Fleet): Promise<HistoryEvent[]> {
    const { clock, system } = this.node;
    const isCluster = fleet.kind === "cluster";
    requireRights(visitor, [historyEvents, ["INFO"], ...(isCluster ? [["CLUSTER", "NODES"]] : [])]);
    const self = fleet.nodes.find(({ isSelf }) => isSelf);
    const events = await this.ask(visitor, visitor.ownAddress);
    if (!Array.isArray(events)) throw new CallRefusal(503, "This node cannot list its events.");
    const own = { address: visitor.ownAddress, startedMs: this.startOf(self, events), events };
    const reports = this.reportsFor(visitor, fleet);
    const asked = this.choose(reports, fleet, own).map((node) =>
      this.refresh(visitor, reports, node),
    );
    if (asked.length > 0) {
      const deadline = new Promise<void>((end) => system.after(eventsWaitMs, end));
      await Promise.race([Promise.all(asked), deadline]);
    }
    return mergeEvents(own, [...reports.values()], isCluster).map((event) => ({
      ...event,
      atMs: Math.round(event.atMs + clock.wallOffsetMs),
    }));
  }

  /** Forgets the nodes that have left. What a silent node has said stays. */
  private reportsFor(visitor: Visitor, { nodes }: Fleet): Map<string, Report> {
    const reports = this.reports.get(visitor) ?? new Map<string, Report>();
    this.reports.set(visitor, reports);
    const kept = new Set(
      nodes.filter((it) => it.problem?.code !== "denied").map((it) => it.address),
    );
    for (const address of reports.keys()) if (!kept.has(address)) reports.delete(address);
    return reports;
  }

  private choose(reports: Map<string, Report>, fleet: Fleet, own: Testimony): FleetNode[] {
    const nowMs = this.node.clock.steadyMs();
    const eldest = eldestOf([...reports.values()]);
    const isCatchingUp = nowMs < own.startedMs + 2 * catchUpMs;
    const urgent: FleetNode[] = [];
    const due: [FleetNode, number][] = [];
    for (const node of fleet.nodes) {
      const report = reports.get(node.address);
      if (node.isSelf || node.facts?.product !== "Atoll" || report?.isAsked) continue;
      const hasChanged =
        report?.state !== stateOf(node) || node.facts.uptimeSeconds < report.uptimeSeconds;
      if (hasChanged || (isCatchingUp && report === eldest)) urgent.push(node);
      else if (report.dueMs <= nowMs) due.push([node, report.dueMs]);
    }
    due.sort(([, left], [, right]) => left - right);
    return [...urgent, ...due.slice(0, eventNodesPerCall).map(([node]) => node)];
  }

  private async refresh(
    visitor: Visitor,
    reports: Map<string, Report>,
    node: FleetNode,
  ): Promise<void> {
    const { address } = node;
    const old = reports.get(address);
    const startedMs = this.startOf(node, []);
    const asked = {
      address,
      startedMs,
      events: [],
      ...old,
      dueMs: 0,
      state: stateOf(node),
      uptimeSeconds: node.facts?.uptimeSeconds ?? 0,
      isAsked: true,
    };
    reports.set(address, asked);
    const answer = await this.ask(visitor, address);
    const events = answer === "silent" ? asked.events : answer === "refused" ? [] : answer;
    reports.set(address, {
      ...asked,
      events,
      startedMs: Array.isArray(answer) ? this.startOf(node, answer) : startedMs,
      // Each refusal is an error in that node's statistics, and perhaps a line in its ACL log.
      dueMs: this.node.clock.steadyMs() + (answer === "refused" ? eventsRetryMs : 0),
      isAsked: false,
    });
  }

  private async ask(
    visitor: Visitor,
    address: string,
  ): Promise<HistoryEvent[] | "silent" | "refused"> {
    const replies = await visitor.ask(address, [historyEvents]);
    if (!Array.isArray(replies)) return replies.code === "silent" ? "silent" : "refused";
    const list = readEventList(replies[0]);
    return list === undefined ? "refused" : placeEvents(list, address, this.node.clock.steadyMs());
  }

  /** The event is exact. The uptime is wrong after the node's date was set, but it is there when the event is gone. */
  private startOf(node: FleetNode | undefined, events: readonly HistoryEvent[]): number {
    const start = events.find((event) => event.kind === "start");
    return start?.atMs ?? this.node.clock.steadyMs() - (node?.facts?.uptimeSeconds ?? 0) * 1000;
  }
}

/** When this changes, the node probably has a new event. */
function stateOf({ role, primary, facts }: FleetNode): string {
  return `${role} ${primary} ${facts?.link?.state} ${facts?.keeper?.state === "absent"}`;
}
