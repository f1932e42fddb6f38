/** Fleets for the dashboard's tests, without servers. The node with the number 2 has the port 7002. */

import type { Fleet, FleetNode, NodeFacts } from "../../../src/deployment/fleet.ts";
import type { Health, KeeperState } from "../../../src/health/site.ts";
import { withCauses } from "../../../src/health/wire.ts";

const mebibyte = 1024 * 1024;

export function sampleFacts(more: Partial<NodeFacts> = {}): NodeFacts {
  return {
    product: "Atoll",
    version: "1.0.0",
    runId: "",
    role: more.link ? "replica" : "primary",
    uptimeSeconds: 86_400,
    isLoading: false,
    memoryBytes: 400 * mebibyte,
    uncountedBytes: 0,
    ceilingBytes: 1024 * mebibyte,
    evicts: false,
    keys: [[0, 200_000]],
    clients: 12,
    commandsPerSecond: 1500,
    link: null,
    replication: {
      id: "h",
      formerId: "",
      offset: 0,
      replicaCount: 0,
      goodReplicaCount: null,
      source: null,
      priority: 100,
      linkDownMs: 0,
    },
    save: { ageSeconds: 60, changes: 5, isRunning: false, hasFailed: false, isAppendOnly: false },
    ...more,
  };
}

export interface SampleShape {
  readonly kind?: Fleet["kind"];
  readonly primaries?: number;
  /** Of all primaries together, which get them in turns. */
  readonly replicas?: number;
  /** The last number of each node's IP address. Default: a machine for each. */
  readonly machines?: readonly number[];
}

/** A fleet with which all is well. A sentinel's has three sentinels, after the servers. */
export function sampleFleet(shape: SampleShape = {}): Fleet {
  const { kind = "cluster", primaries = kind === "cluster" ? 3 : 1, replicas = primaries } = shape;
  const servers = primaries + replicas;
  const hostOf = (index: number) => `10.0.0.${shape.machines?.[index] ?? index + 1}`;
  const addressOf = (index: number) => `${hostOf(index)}:${7000 + index}`;
  const edge = (index: number) => Math.round((index * 16_384) / primaries);
  const length = servers + (kind === "sentinel" ? 3 : 0);
  const nodes = Array.from({ length }, (_, index): FleetNode => {
    const role = index < primaries ? "primary" : index < servers ? "replica" : "sentinel";
    return {
      address: addressOf(index),
      host: hostOf(index),
      label: String(7000 + index),
      id: kind === "cluster" ? String(index).padStart(40, "0") : "",
      isSelf: index === (kind === "sentinel" ? servers : 0),
      role,
      primary: role === "replica" ? addressOf(index % primaries) : null,
      group: kind === "sentinel" && role !== "sentinel" ? `shop${index % primaries}` : null,
      slots: kind === "cluster" && role === "primary" ? [[edge(index), edge(index + 1) - 1]] : [],
      migrating: [],
      standing: "up",
      facts: sampleFacts({ link: role === "replica" ? { state: "up", lagBytes: 0 } : null }),
      problem: null,
      place: { host: hostOf(index), port: 7000 + index, ip: hostOf(index), machine: hostOf(index) },
    };
  });
  const groups = nodes.slice(0, kind === "sentinel" ? primaries : 0).map(({ group, address }) => ({
    name: group!,
    primary: address,
    quorum: 2,
    sentinels: nodes.slice(servers).map(({ address }) => address),
    reachableSentinelCount: 3,
    isFailingOver: false,
  }));
  const cluster = kind === "cluster" && { cluster: { isDown: false, replicasVote: false } };
  return withViews({ kind, nowMs: 0, nodes, groups, missingRight: null, ...cluster });
}

/** Gives each group the view of its first sentinel, to match the nodes and the group's other fields. */
export function withViews(fleet: Fleet): Fleet {
  const seen = (isWanted: (node: FleetNode) => boolean) =>
    fleet.nodes.filter(isWanted).map(({ place, address, standing, reportedLink }) => ({
      place,
      id: address,
      contact: standing === "up" ? "good" : "silent",
      downMs: 0,
      priority: 100,
      offset: 0,
      isLinkUp: reportedLink !== "down",
      linkDownMs: 0,
    }));
  const groups = fleet.groups.map((group) => {
    const [own, ...peers] = seen(({ address }) => group.sentinels.includes(address));
    const [primary] = seen(({ address }) => address === group.primary);
    const replicas = seen((node) => node.primary === group.primary);
    const { quorum, isFailingOver } = group;
    const view = { ...own, quorum, isFailingOver, downAfterMs: 1000, primary, replicas, peers };
    return { ...group, views: [view], unasked: [] };
  });
  return { ...fleet, groups };
}

export type NodeChange = Omit<Partial<FleetNode>, "facts"> & { facts?: Partial<NodeFacts> | null };

export const silentNode: NodeChange = { facts: null, problem: { code: "silent", text: "No way." } };
export const failedNode: NodeChange = { ...silentNode, standing: "failed" };

/** Changes nodes by their numbers. Facts are merged. */
export function changed(fleet: Fleet, changes: Readonly<Record<number, NodeChange>>): Fleet {
  const nodes = fleet.nodes.map((node, index) => {
    const { facts, ...rest } = changes[index] ?? {};
    return {
      ...node,
      ...rest,
      facts: facts === null ? null : node.facts && { ...node.facts, ...facts },
    };
  });
  return withViews({ ...fleet, nodes });
}

export function keeperSays(state: KeeperState, next = "", isPausedHere = false): NodeChange {
  return { facts: { keeper: { state, next, isPausedHere } } };
}

/** The same site, with a keeper that has told all nodes the same. */
export function kept(fleet: Fleet, ...news: Parameters<typeof keeperSays>): Fleet {
  return changed(fleet, { ...fleet.nodes.map(() => keeperSays(...news)) });
}

/** A site whose boxes have told all nodes this verdict. Each machine is a box, and votes through its first node. */
export function judged(
  fleet: Fleet,
  level: Health["level"],
  reason = "",
  state?: KeeperState,
): Fleet {
  const keeper = {
    state: state ?? (level === "healthy" ? "healthy" : "idle"),
    next: "nothing to do",
    isPausedHere: false,
    health: withCauses({ level, reason }),
    doBoxesVote: true,
  };
  const hosts = fleet.nodes.map(({ host }) => host);
  const changes = hosts.map((host, index) => {
    const boxVotes = { hasOne: hosts.indexOf(host) === index, count: new Set(hosts).size };
    return { facts: { keeper, boxVotes } };
  });
  return changed(fleet, { ...changes });
}
