/**
 * Accidents that happen to a cluster of three primaries and three replicas while clients write: processes are killed,
 * stopped and continued, restarted together, with an old nodes.conf or at each other's addresses. After each one, the
 * nodes must agree, all clients must write again, and every write that a replica had confirmed must still exist.
 */
import { copyFileSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { Prng } from "../../../src/base/prng.ts";
import { type NodeLine, parseClusterNodes, type SlotRange } from "../../../src/resp/node-lines.ts";
import { type ClusterMember, NODE_TIMEOUT_MS, TestCluster } from "../../support/cluster/cluster.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { randomMoment } from "../../support/run/time.ts";
import { until } from "../../support/servers/server.ts";
import { ConfirmedWrites } from "../../support/workloads/confirmed-writes.ts";
import {
  ioredisWriter,
  nodeRedisWriter,
  plainWriter,
  type Writer,
} from "../../support/workloads/writers.ts";

const SHARDS = 3;
const NODES = 2 * SHARDS;
const RECOVERS_WITHIN_MS = 30_000;
const CLIENTS_RECOVER_WITHIN_MS = scaled(15_000);
/** With these keys, slots take about a second to move. */
const KEYS = 30_000;
/** Some accidents are over before the others notice, some after a replica has taken over. */
const DURATION_MAX_MS = 3 * NODE_TIMEOUT_MS;

type Run = (world: World) => Promise<void>;

const table = {
  "one is killed": (world) => world.restart(world.some(1)),
  "two are killed": (world) => world.restart(world.some(2)),
  "a primary and its replica are killed": (world) => world.restart(world.shard()),
  "all are killed": (world) => world.restart(world.cluster.members),
  "one is stopped": (world) => world.stop(world.some(1)),
  "two are stopped": (world) => world.stop(world.some(2)),
  "a primary and its replica are stopped": (world) => world.stop(world.shard()),
  "all are stopped": (world) => world.stop(world.cluster.members),
  "one is killed while its partner is stopped": async (world) => {
    const [first, second] = world.shard();
    first!.pause();
    await world.wait();
    await second!.kill();
    first!.resume();
    await world.wait();
    await second!.start();
  },
  "one returns with an old nodes.conf": (world) => {
    const [node] = world.some(1);
    world.withOldFile = node;
    return world.restart([node!], () => copyFileSync(oldFile(node!), ownFile(node!)));
  },
  "two swap their addresses": (world) => {
    const [first, second] = world.some(2);
    return world.restart([first!, second!], () => {
      [first!.port, second!.port] = [second!.port, first!.port];
    });
  },
  "one gets the address of another, which moves": async (world) => {
    const [first, second] = world.some(2);
    await first!.kill();
    await world.wait();
    await world.restart([second!], () => {
      [first!.port, second!.port] = [second!.port, first!.port];
    });
    await world.wait();
    await first!.start();
  },
  "all get another one's address": ({ cluster, restart }) => {
    const ports = cluster.members.map(({ port }) => port);
    return restart(cluster.members, () => {
      for (const [index, node] of cluster.members.entries()) node.port = ports.at(index - 1)!;
    });
  },
} satisfies Record<string, Run>;

export type Accident = keyof typeof table;
export const accidents = Object.keys(table) as readonly Accident[];
/** After these, one node of each shard still has its data in memory. */
export const singleAccidents: readonly Accident[] = [
  "one is killed",
  "one is stopped",
  "one returns with an old nodes.conf",
];

const ownFile = (node: ClusterMember): string => join(node.directory, "nodes.conf");
const oldFile = (node: ClusterMember): string => join(node.directory, "old-nodes.conf");

class World {
  /** The node that has last returned with an old nodes.conf. */
  withOldFile: ClusterMember | undefined;

  constructor(
    readonly cluster: TestCluster,
    private readonly random: Prng,
  ) {}

  some(count: number): readonly ClusterMember[] {
    const first = this.random.below(NODES);
    const step = 1 + this.random.below(NODES - 1);
    return [first, first + step].slice(0, count).map((at) => this.cluster.member(at % NODES));
  }

  /** Returns the two nodes of a shard. */
  shard(): readonly ClusterMember[] {
    const index = this.random.below(SHARDS);
    return [this.cluster.member(index), this.cluster.member(index + SHARDS)];
  }

  wait(): Promise<void> {
    return randomMoment(this.random, DURATION_MAX_MS);
  }

  /** Calls `change` while the nodes are down. */
  readonly restart = async (
    nodes: readonly ClusterMember[],
    change: () => void = () => {},
  ): Promise<void> => {
    await Promise.all(nodes.map((node) => node.kill()));
    change();
    await this.wait();
    await Promise.all(nodes.map((node) => node.start()));
  };

  async stop(nodes: readonly ClusterMember[]): Promise<void> {
    for (const node of nodes) node.pause();
    await this.wait();
    for (const node of nodes) node.resume();
  }
}

/** Moves slots from the primary with the most to the one with the fewest, until `isOver`. Many attempts fail. */
async function moveSlots(cluster: TestCluster, random: Prng, isOver: () => boolean): Promise<void> {
  while (!isOver()) {
    await randomMoment(random, 200);
    const nodes = (await cluster.runningMembers[0]?.clusterNodes().catch(() => [])) ?? [];
    const primaries = nodes.filter(({ slots }) => slots.length > 0);
    primaries.sort((left, right) => slotCount(left) - slotCount(right));
    const to = primaries[0];
    const from = primaries.at(-1);
    const source = cluster.runningMembers.find(({ id }) => id === from?.id);
    if (from === undefined || to === undefined || source === undefined) continue;
    const { first, last } = random.pick(from.slots);
    const range = [first, Math.min(last, first + random.below(1500))];
    await source
      .call("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", ...range, "NODE", to.id)
      .catch(() => null);
    await until(() => hasMoved(source), RECOVERS_WITHIN_MS);
  }
}

/** Returns true when the node's last migration has ended, or the node has. */
export async function hasMoved(source: ClusterMember): Promise<boolean> {
  const jobs = await source.call("CLUSTER", "GETSLOTMIGRATIONS").catch(() => []);
  const [last = []] = Array.isArray(jobs) ? (jobs as unknown[][]) : [];
  const state = last[last.indexOf("state") + 1];
  return state === undefined || ["success", "failed", "cancelled"].includes(String(state));
}

export interface AccidentOptions {
  readonly seed: number;
  /** The nodes keep no data on disk. Only for `singleAccidents`. */
  readonly inMemory?: boolean;
  /** Slots move meanwhile. */
  readonly movesSlots?: boolean;
  /** One after the other. */
  readonly accidents: readonly Accident[];
}

export async function runAccidents(options: AccidentOptions): Promise<void> {
  const { seed, inMemory = false, movesSlots = false, accidents: list } = options;
  // A shard whose two nodes have died together has only what is in their files. `everysec` would keep writes in
  // memory during a slow sync; `no` writes each at once, which is enough when only processes die.
  const args = ["--appendonly", inMemory ? "no" : "yes", "--appendfsync", "no"];
  if (movesSlots) args.push("--rdb-key-save-delay", "50");
  const cluster = await TestCluster.start({ kinds: Array(NODES).fill("atoll"), args });
  const world = new World(cluster, new Prng(seed));
  const clients: Writer[] = [];
  let writes: ConfirmedWrites | undefined;
  try {
    await cluster.form(SHARDS);
    for (const node of cluster.members) copyFileSync(ownFile(node), oldFile(node));
    const ports = cluster.members.map(({ port }) => port);
    writes = new ConfirmedWrites(cluster);
    clients.push(ioredisWriter(ports), await nodeRedisWriter(ports), plainWriter(ports));
    await untilAllWrite(clients, "at first");
    if (movesSlots) await writes.fill(KEYS);
    for (const [round, accident] of list.entries()) {
      const what = `accident ${round} (${accident}), seed ${seed}`;
      let isOver = false;
      // A replica that counts as failed does not hold up a move, and here it is elected without the moved keys.
      const mayMove = movesSlots && accident !== "one is killed while its partner is stopped";
      const moved = mayMove && moveSlots(cluster, new Prng(seed + round), () => isOver);
      await table[accident](world).finally(() => {
        isOver = true;
      });
      await moved;
      await cluster.untilOk(RECOVERS_WITHIN_MS);
      if (mayMove) await mergeSplitShards(cluster);
      if (mayMove && accident === "one returns with an old nodes.conf")
        await returnStrayReplica(cluster, world.withOldFile!);
      await untilAllReplicated(cluster);
      await untilFilesAreCurrent(cluster);
      await untilAllWrite(clients, what);
      await writes.expectKept(what);
    }
  } finally {
    await Promise.all([writes?.stop(), ...clients.map((client) => client.stop())]);
    await cluster.stop();
  }
}

/**
 * A primary that dies just as it gets slots may be replaced by a replica that has not heard of them. It then returns as
 * a further primary with only those slots. A site merges such a shard by itself; here the test does, as an operator.
 */
async function mergeSplitShards(cluster: TestCluster): Promise<void> {
  await until(async () => {
    const owners = (await cluster.member(0).clusterNodes()).filter(({ slots }) => slots.length > 0);
    if (owners.length <= SHARDS) return true;
    const [smallest, next] = owners.sort((left, right) => slotCount(left) - slotCount(right));
    const source = cluster.members.find(({ id }) => id === smallest!.id)!;
    const ranges = smallest!.slots.flatMap(({ first, last }) => [first, last]);
    await source.call("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", ...ranges, "NODE", next!.id);
    await until(() => hasMoved(source), RECOVERS_WITHIN_MS);
    return false;
  }, RECOVERS_WITHIN_MS);
}

/**
 * If the slots in a node's old file have moved, it may follow their new owner, as in Redis 7.0 and Valkey 9.1. Its own
 * primary then has no replica, and the test assigns the node to it again, as an operator would. A node that follows a
 * primary without any of those slots is left there, so that the run fails.
 */
async function returnStrayReplica(cluster: TestCluster, stray: ClusterMember): Promise<void> {
  const nodes = await cluster.member(0).clusterNodes();
  const alone = nodes.find(
    ({ id, slots }) => slots.length > 0 && !nodes.some(({ primaryId }) => primaryId === id),
  );
  if (alone === undefined || alone.id === stray.id) return;
  const oldSlots = shardSlots(parseClusterNodes(readFileSync(oldFile(stray), "utf8")), stray.id);
  const followsOldSlots = shardSlots(nodes, stray.id).some((range) =>
    oldSlots.some((old) => old.first <= range.last && range.first <= old.last),
  );
  if (followsOldSlots) await stray.must("CLUSTER", "REPLICATE", alone.id);
}

function shardSlots(nodes: readonly NodeLine[], memberId: string): readonly SlotRange[] {
  const primaryId = nodes.find(({ id }) => id === memberId)!.primaryId ?? memberId;
  return nodes.find(({ id }) => id === primaryId)!.slots;
}

function slotCount({ slots }: NodeLine): number {
  return slots.reduce((sum, { first, last }) => sum + last - first + 1, 0);
}

/** Waits until each primary has a replica again. If its own is gone, another one migrates. */
function untilAllReplicated(cluster: TestCluster): Promise<void> {
  return cluster.untilAll(
    "a replica",
    async (node) => {
      const fields = await node.fields("replication");
      return fields.get("role") === "slave" || fields.get("connected_slaves") !== "0";
    },
    RECOVERS_WITHIN_MS,
  );
}

/**
 * A replica may take over before it has rewritten its append-only file after a full synchronization. If its whole shard
 * dies in that time, it starts with its older data, as Redis does.
 */
function untilFilesAreCurrent(cluster: TestCluster): Promise<void> {
  return cluster.untilAll(
    "the end of a rewrite",
    async (node) => {
      const info = String(await node.must("INFO", "replication", "persistence"));
      return info.includes("role:slave") || !/aof_rewrite_(?:in_progress|scheduled):1/.test(info);
    },
    RECOVERS_WITHIN_MS,
  );
}

async function untilAllWrite(clients: readonly Writer[], what: string): Promise<void> {
  const before = clients.map(({ confirmed }) => confirmed.length);
  await until(
    () => clients.every(({ confirmed }, index) => confirmed.length > before[index]! + 10),
    CLIENTS_RECOVER_WITHIN_MS,
    () => `${what}: writes of ${clients.map(({ name, errors }) => [name, ...errors].join(" "))}`,
  );
}
