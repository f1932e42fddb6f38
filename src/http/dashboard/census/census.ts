/**
 * Builds the dashboard's description of all nodes (`Fleet`). It queries the nodes as the logged-in user, so the result
 * holds only what that user may see.
 */
import {
  censusEagerNodesMax,
  censusKnownMs,
  censusMissedMs,
  censusRecentMs,
  censusRestMs,
  censusServersMax,
  censusWaitMs,
  censusWaitsMax,
} from "../../../base/limits.ts";
import { memoize } from "../../../base/memoize.ts";
import type { Words } from "../../../dashboard/protocol.ts";
import { collect, nodesOf } from "../../../deployment/collect/collect.ts";
import { roleIn } from "../../../deployment/collect/facts.ts";
import { endpointAt, isLocal, type Member } from "../../../deployment/collect/round.ts";
import { isAnswer, type Reading, type Source } from "../../../deployment/collect/source.ts";
import type { Fleet, FleetNode } from "../../../deployment/fleet.ts";
import { THIS_MACHINE } from "../../../deployment/groups.ts";
import { isProblem } from "../../../deployment/problem.ts";
import type { BareNode } from "../../../node/bare-node.ts";
import { CallRefusal, type Visitor } from "../visitor.ts";
import { Readings } from "./readings.ts";

type CensusParts = Pick<BareNode, "clock" | "configuration" | "system">;

const kinds = { cluster: "cluster", standalone: "servers", sentinel: "sentinel" } as const;

const neededCommands: Readonly<Record<Fleet["kind"], readonly Words[]>> = {
  cluster: [["INFO"], ["CLUSTER", "NODES"]],
  servers: [["INFO"]],
  sentinel: [
    ["INFO"],
    ["SENTINEL", "MASTERS"],
    ["SENTINEL", "REPLICAS", "name"],
    ["SENTINEL", "SENTINELS", "name"],
  ],
};

export class Census {
  private readonly takers = new WeakMap<Visitor, CensusTaker>();

  constructor(private readonly node: CensusParts) {}

  /** Calls for the same visitor share a running census. Throws a `CallRefusal` if this node does not answer. */
  fleet(visitor: Visitor): Promise<Fleet> {
    return this.takerOf(visitor).fleet();
  }

  /** For an action, which must not take a slow node for a lost one. */
  patientFleet(visitor: Visitor): Promise<Fleet> {
    return this.takerOf(visitor).patientFleet();
  }

  /** While a page is open, this causes no census of its own. */
  recentFleet(visitor: Visitor): Promise<Fleet> {
    return this.takerOf(visitor).recentFleet();
  }

  /** Returns true if the address is that of a node of the fleet, which may get the user's password. */
  async knows(visitor: Visitor, address: string): Promise<boolean> {
    return address === visitor.ownAddress || this.takerOf(visitor).knows(address);
  }

  private takerOf(visitor: Visitor): CensusTaker {
    const taker = this.takers.get(visitor) ?? new CensusTaker(this.node, visitor);
    this.takers.set(visitor, taker);
    return taker;
  }
}

/** The censuses of one visitor. */
class CensusTaker {
  private readonly readings: Readings;
  private running: Promise<Fleet> | undefined;
  private last: Fleet | undefined;
  private known = new Set<string>();
  private takenMs = Number.NEGATIVE_INFINITY;
  /** The replicas of servers without a cluster, and when their primary has last listed them. */
  private recent: { readonly member: Omit<Member, "reading">; readonly seenMs: number }[] = [];

  constructor(
    private readonly node: CensusParts,
    private readonly visitor: Visitor,
  ) {
    this.readings = new Readings(visitor, node.clock);
  }

  fleet(): Promise<Fleet> {
    this.running ??= this.take().finally(() => {
      this.running = undefined;
    });
    return this.running;
  }

  async patientFleet(): Promise<Fleet> {
    const fleet = await this.fleet();
    if (!(await this.readings.untilAnswered())) return fleet;
    // A census that has begun meanwhile lacks the late replies, too.
    await this.running;
    return this.fleet();
  }

  async recentFleet(): Promise<Fleet> {
    const ageMs = this.node.clock.monotonicMs() - this.takenMs;
    return this.last !== undefined && ageMs < censusRecentMs ? this.last : this.fleet();
  }

  /** An open page keeps the list fresh. Unknown addresses cause few censuses, however many there are. */
  async knows(address: string): Promise<boolean> {
    const ageMs = this.node.clock.monotonicMs() - this.takenMs;
    if (ageMs > (this.known.has(address) ? censusKnownMs : censusWaitMs)) await this.fleet();
    return this.known.has(address);
  }

  private async take(): Promise<Fleet> {
    const { clock, configuration } = this.node;
    const kind = kinds[configuration.mode];
    const missing = neededCommands[kind].find((command) => !this.visitor.may(command));
    const missingRight = missing?.slice(0, 2).join(" ") ?? null;
    const isFresh = clock.monotonicMs() - this.takenMs < censusRestMs;
    if (this.last && isFresh && missingRight === null && isLargeAndCalm(this.last))
      return this.last;
    const fleet =
      missingRight === null ? await this.findAll(kind) : await this.findSelf(kind, missingRight);
    this.known = new Set(
      fleet.nodes.filter((it) => !it.isUnverified).map(({ address }) => address),
    );
    this.takenMs = clock.monotonicMs();
    this.last = fleet;
    return fleet;
  }

  private async findSelf(kind: Fleet["kind"], missingRight: string): Promise<Fleet> {
    const { ownAddress } = this.visitor;
    const reading = await this.readings.askInfo(ownAddress);
    const role = kind === "sentinel" ? kind : isAnswer(reading) ? roleIn(reading) : "primary";
    const nowMs = this.node.clock.nowMs();
    const nodes = nodesOf([{ ...endpointAt(ownAddress), role, reading }], ownAddress, nowMs);
    return { kind, nowMs, nodes, groups: [], missingRight };
  }

  private async findAll(kind: Fleet["kind"]): Promise<Fleet> {
    const seenMs = this.node.clock.monotonicMs();
    const earlier = this.recent.filter((each) => seenMs - each.seenMs < censusMissedMs);
    const recent = earlier.map(({ member }) => member);
    this.readings.forgetOld();
    const fleet = await collect(this.newSource(), {
      address: this.visitor.ownAddress,
      kind,
      recent,
    });
    if (isProblem(fleet)) throw refusal(fleet.text);
    if (kind !== "servers") return fleet;
    this.recent = fleet.nodes
      .slice(0, censusServersMax)
      .flatMap(({ address, host, role, primary, isMissed }) =>
        isMissed
          ? earlier.filter(({ member }) => member.address === address)
          : { member: { address, host, role, primary }, seenMs },
      );
    return fleet;
  }

  /** The source asks each node for INFO once, and waits for other nodes until a common deadline. */
  private newSource(): Source {
    const { readings } = this;
    const own = endpointAt(this.visitor.ownAddress);
    let deadline: Promise<void> | undefined;
    const read = (address: string): Promise<Reading> => {
      if (address === own.address) return readings.askInfo(address);
      deadline ??= new Promise((end) => this.waitWhileAnswered(censusWaitsMax, end));
      return readings.read(address, deadline);
    };
    return {
      isThorough: false,
      nowMs: () => this.node.clock.nowMs(),
      ask: (address, commands) => readings.ask(address, commands),
      read: memoize(read),
      locate: async ({ host, port }) => {
        const machine = isLocal(host) || host === own.host ? THIS_MACHINE : host;
        return { host, port, ip: host, machine };
      },
    };
  }

  /** While answers keep coming, those that are missing may only be last in the queue. */
  private waitWhileAnswered(waitsLeft: number, end: () => void): void {
    const { clock, system } = this.node;
    const middleMs = clock.monotonicMs() + censusWaitMs / 2;
    const decide = (): void => {
      if (waitsLeft > 1 && this.readings.answeredMs > middleMs)
        this.waitWhileAnswered(waitsLeft - 1, end);
      else end();
    };
    // If this node was stalled, the answers of the others are waiting in its sockets.
    system.after(censusWaitMs, () => system.soon(decide));
  }
}

function isLargeAndCalm({ nodes }: Fleet): boolean {
  const isUp = ({ standing, problem }: FleetNode): boolean =>
    standing === "up" && problem?.code !== "silent";
  return nodes.length > censusEagerNodesMax && nodes.every(isUp);
}

function refusal(reason: string): CallRefusal {
  return new CallRefusal(503, `The node that serves this page cannot list the nodes. ${reason}`);
}
