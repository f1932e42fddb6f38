/** Builds the `Fleet` that a user may see, by asking the nodes as that user. */
import {
  censusEagerNodesMax,
  censusKnownMs,
  censusMissedMs,
  censusRecentMs,
  censusReplyMsMax,
  censusRestMs,
  censusServersMax,
  censusWaitMs,
  censusWaitsMax,
} from "../../../base/limits.ts";
import { memoize } from "../../../base/memoize.ts";
import type { Fleet, FleetNode } from "../../../dashboard/fleet.ts";
import type { Words } from "../../../dashboard/protocol.ts";
import type { BareNode } from "../../../node/bare-node.ts";
import type { Reply } from "../../../resp/reply.ts";
import { CallRefusal, type Visitor } from "../visitor.ts";
import { censusOfCluster } from "./cluster.ts";
import { factsOf, isReplica } from "./facts.ts";
import { isAnswer, type Reading, Readings } from "./readings.ts";
import { type Member, type Members, placeAt, portOf, type Round } from "./round.ts";
import { censusOfSentinel } from "./sentinel.ts";
import { censusOfServers } from "./servers.ts";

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
    const {
      members,
      groups = [],
      cluster,
    } = missingRight === null ? await this.findAll(kind) : await this.findSelf(kind);
    this.known = new Set(members.filter((it) => !it.isUnverified).map(({ address }) => address));
    this.takenMs = clock.monotonicMs();
    const nowMs = clock.nowMs();
    const nodes = nodesOf(members, this.visitor.ownAddress, nowMs);
    this.last = { kind, nowMs, nodes, groups, missingRight, ...(cluster && { cluster }) };
    return this.last;
  }

  private async findSelf(kind: Fleet["kind"]): Promise<Members> {
    const { ownAddress } = this.visitor;
    const reading: Reading = this.visitor.may(["INFO"])
      ? await this.readings.ask(ownAddress)
      : { code: "denied", text: "This user may not run INFO." };
    const role = isAnswer(reading) && isReplica(reading) ? "replica" : "primary";
    return {
      members: [{ ...placeAt(ownAddress), role: kind === "sentinel" ? kind : role, reading }],
    };
  }

  private async findAll(kind: Fleet["kind"]): Promise<Members> {
    const round = await this.startRound();
    if (kind === "cluster") return censusOfCluster(round, this.visitor);
    if (kind === "sentinel") return censusOfSentinel(round);
    const seenMs = this.node.clock.monotonicMs();
    const recent = this.recent.filter((each) => seenMs - each.seenMs < censusMissedMs);
    const earlier = recent.map(({ member }) => member);
    const { linked, missed } = await censusOfServers(round, earlier);
    this.recent = [
      ...linked.map(({ reading: _, ...member }) => ({ member, seenMs })),
      ...recent.filter(({ member }) => missed.some(({ address }) => address === member.address)),
    ].slice(0, censusServersMax);
    return { members: [...linked, ...missed] };
  }

  private async startRound(): Promise<Round> {
    const { visitor, readings } = this;
    const own = placeAt(visitor.ownAddress);
    readings.forgetOld();
    const ownReading = await readings.ask(own.address);
    if (!isAnswer(ownReading)) throw refusal(ownReading.text);
    const deadline = new Promise<void>((end) => this.waitWhileAnswered(censusWaitsMax, end));
    const askSelf = async (commands: readonly Words[]): Promise<Reply[]> => {
      if (commands.length === 0) return [];
      const replies = await visitor.ask(own.address, commands, censusReplyMsMax);
      if (!Array.isArray(replies)) throw refusal(replies.text);
      return replies;
    };
    const read = memoize(async (address: string) =>
      address === own.address ? ownReading : readings.read(address, deadline),
    );
    return { own, ownReading, askSelf, read };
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

/** In the order of their addresses, which does not change from one census to the next. */
function nodesOf(members: readonly Member[], ownAddress: string, nowMs: number): FleetNode[] {
  const readings = new Map(members.map(({ address, reading }) => [address, reading]));
  const ownHost = members.find(({ address }) => address === ownAddress)?.host ?? "127.0.0.1";
  const byPort = Map.groupBy(members, portOf);
  const labelOf = (member: Member): string => {
    if (member.host === "") return member.address.slice(0, 8);
    return byPort.get(portOf(member))?.length === 1 ? portOf(member) : member.address;
  };
  const nodes = members.map((member): [string, FleetNode] => {
    const { address, host, role, reading, primary = null, reportedLink } = member;
    const source = readings.get(primary ?? "");
    const node: FleetNode = {
      address,
      host: ["localhost", "127.0.0.1", "::1"].includes(host) ? ownHost : host,
      label: labelOf(member),
      id: member.id ?? "",
      isSelf: address === ownAddress,
      role,
      primary,
      group: member.group ?? null,
      slots: member.slots ?? [],
      migrating: member.migrating ?? [],
      standing: member.standing ?? "up",
      ...(member.isWitness && { isWitness: true }),
      ...(reportedLink && { reportedLink }),
      facts: isAnswer(reading)
        ? factsOf(reading, isAnswer(source) ? source : undefined, nowMs)
        : null,
      problem: isAnswer(reading) ? null : reading,
    };
    return [address.replace(/\d+/g, (digits) => digits.padStart(5, "0")), node];
  });
  return nodes.sort(([left], [right]) => (left < right ? -1 : 1)).map(([, node]) => node);
}
