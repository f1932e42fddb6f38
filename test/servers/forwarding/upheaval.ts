/**
 * Slots move and primaries fail over while the clients of `workers.ts` use the plain ports of all nodes. No client may see
 * a redirection. No write may run twice or out of order, and only `kill -9` may lose a confirmed one.
 */
import { expect } from "bun:test";
import { Prng } from "../../../src/base/prng.ts";
import { hashSlot } from "../../support/clients/hash-slot.ts";
import type { ClusterMember } from "../../support/cluster/cluster.ts";
import { takeOver } from "../../support/cluster/take-over.ts";
import { PlainCluster } from "../../support/plain/plain.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { randomMoment } from "../../support/run/time.ts";
import { until } from "../../support/servers/server.ts";
import { moveAtomically, moveKeyByKey } from "./slot-moves.ts";
import {
  Scanner,
  Scene,
  Spanner,
  type Track,
  Transactor,
  tags,
  type Worker,
  Writer,
} from "./workers.ts";

/** A busy machine must not cause a failover: it could lose writes. */
const NODE_TIMEOUT_MS = scaled(3000);
const RECOVERS_WITHIN_MS = 60_000;
const PIPELINE_DEPTHS = [1, 1, 4, 16, 100, 1000];
const FIXED_KEYS = 2400;

/**
 * `freeze`: the primary stops, like a machine without power, and is killed only when the clients of the other nodes work
 * again. Without a failover, no client of a running node may be closed: `none`, and `replica`, which kills a replica.
 */
export type Failover = "none" | "replica" | "manual" | "kill" | "freeze";

export interface UpheavalOptions {
  readonly seed: number;
  /** One shard has two replicas. Three have one each, and their slots move during each round. */
  readonly shards: 1 | 3;
  readonly rounds: readonly Failover[];
}

interface Shard {
  readonly primary: ClusterMember;
  readonly replicas: readonly ClusterMember[];
  /** Those of `tags`. */
  readonly slots: readonly number[];
}

class Upheaval {
  readonly moves = { keyByKey: 0, atomic: 0 };

  constructor(
    private readonly scene: Scene,
    private readonly workers: readonly Worker[],
    private readonly random: Prng,
  ) {}

  async round(failover: Failover): Promise<void> {
    const { scene, random } = this;
    const closedBefore = scene.closings.length;
    const shards = await this.shards();
    const shard = random.pick(shards);
    let isOver = false;
    const bystanders = failover === "none" ? shards : shards.filter((each) => each !== shard);
    const moved = shards.length > 1 && this.moveSlots(bystanders, () => isOver);
    const failedOver = this.failOver(failover, shard).finally(() => {
      isOver = true;
    });
    const results = await Promise.allSettled([moved, failedOver]);
    const reasons = results.flatMap((each) => (each.status === "rejected" ? [each.reason] : []));
    if (reasons.length > 0) throw new Error(reasons.join("\n"));
    // A node that returns follows the new owner of its last slot. If that is another shard, a replica migrates.
    const areReplicated = async (): Promise<boolean> =>
      (await this.shards()).every(({ replicas }) => replicas.length > 0);
    await until(
      () => areReplicated().catch(() => false),
      RECOVERS_WITHIN_MS,
      () => "a replica in each shard",
    );
    await scene.nodes.cluster.untilOk(RECOVERS_WITHIN_MS);
    await this.untilAllWork();
    await this.checkTracks();
    if (failover !== "none" && failover !== "replica") return;
    const killedAt = failover === "replica" ? this.plainPortOf(shard.replicas[0]) : undefined;
    const closings = scene.closings.slice(closedBefore).filter(({ port }) => port !== killedAt);
    expect(closings, "closed clients").toEqual([]);
  }

  private async failOver(failover: Failover, { primary, replicas }: Shard): Promise<void> {
    const { scene, random } = this;
    await randomMoment(random, 500);
    if (failover === "manual") await takeOver(random.pick(replicas), primary);
    if (failover === "replica") await replicas[0].kill().then(() => replicas[0].start());
    if (failover !== "kill" && failover !== "freeze") return;
    scene.killMark++;
    if (failover === "kill") await primary.kill();
    else primary.pause();
    const isPrimary = async (node: ClusterMember): Promise<boolean> =>
      (await node.fields("replication")).get("role") === "master";
    await until(
      async () => (await Promise.all(replicas.map(isPrimary))).includes(true),
      RECOVERS_WITHIN_MS,
      () => `a new primary:\n${replicas[0].log.slice(-2000)}`,
    );
    scene.killMark++;
    await this.untilAllWork(this.plainPortOf(primary));
    await primary.kill();
    await primary.start();
  }

  private plainPortOf(node: ClusterMember): number {
    const { nodes } = this.scene;
    return nodes.plainPort(nodes.cluster.members.indexOf(node));
  }

  /** Moves slots key by key between the shards that keep their primary, and atomically between any. */
  private async moveSlots(bystanders: readonly Shard[], isOver: () => boolean): Promise<void> {
    const { random, moves } = this;
    const steady = bystanders.map(({ primary }) => primary);
    // The nodes agree only at the start of a round, and a move key by key relies on that.
    const from = bystanders.reduce((most, each) =>
      each.slots.length > most.slots.length ? each : most,
    );
    const slots = from.slots.filter((_, at) => at === 0 || random.chance(0.5));
    await moveKeyByKey(
      from.primary,
      random.pick(steady.filter((each) => each !== from.primary)),
      slots,
    );
    moves.keyByKey += slots.length;
    do {
      const shards = await this.shards(from.primary);
      const source = random.pick(shards.filter((each) => each.slots.length > 0));
      const target = random.pick(shards.filter((each) => each !== source));
      const some = source.slots.filter((_, at) => at === 0 || random.chance(0.3));
      if (await moveAtomically(source.primary, target.primary, some)) moves.atomic += some.length;
      await randomMoment(random, 200);
    } while (!isOver());
  }

  private async shards(asked = this.scene.nodes.member(0)): Promise<Shard[]> {
    const { members } = this.scene.nodes.cluster;
    const lines = await asked.clusterNodes();
    const lineOf = (node: ClusterMember) => lines.find(({ id }) => id === node.id);
    return members
      .filter((node) => lineOf(node)?.slots.length)
      .map((primary) => ({
        primary,
        replicas: members.filter((node) => lineOf(node)?.primaryId === primary.id),
        slots: tags
          .map((tag) => hashSlot(tag))
          .filter((slot) =>
            lineOf(primary)?.slots.some(({ first, last }) => slot >= first && slot <= last),
          ),
      }));
  }

  async untilAllWork(exceptAtPort?: number): Promise<void> {
    const { workers, scene } = this;
    const before = workers.map(({ progress }) => progress);
    const stuck = (): Worker[] =>
      workers.filter(({ progress, port }, at) => progress === before[at] && port !== exceptAtPort);
    await until(
      () => stuck().length === 0 || scene.faults.length > 0,
      RECOVERS_WITHIN_MS,
      () => `the work of ${stuck().map((worker) => worker.constructor.name)}`,
    );
  }

  /** Reads the keys as a cluster client, so that no fault of forwarding can hide another. */
  async checkTracks(): Promise<void> {
    const { nodes, tracks, faults } = this.scene;
    const check = async (track: Track): Promise<void> => {
      const fault = track.check(await nodes.cluster.callCluster(...track.read));
      if (fault !== undefined) faults.push(fault);
      await nodes.cluster.callCluster("DEL", track.key);
    };
    const due = tracks.splice(0);
    while (due.length > 0) await Promise.all(due.splice(0, 100).map(check));
    expect(faults.slice(0, 5)).toEqual([]);
  }
}

/** Returns counts of what has happened. */
export async function runUpheaval(options: UpheavalOptions): Promise<Record<string, number>> {
  const { seed, shards, rounds } = options;
  const nodes = await PlainCluster.start({
    shards,
    replicas: shards === 1 ? 2 : shards,
    nodeTimeoutMs: NODE_TIMEOUT_MS,
  });
  const keyAt = (at: number): string =>
    `${at % 2 === 0 ? "" : tags[(at >> 1) % tags.length]}fixed:${at}`;
  const scene = new Scene(
    nodes,
    Array.from({ length: FIXED_KEYS }, (_, at) => keyAt(at)),
  );
  const random = new Prng(seed);
  const fork = (): Prng => new Prng(random.uint32());
  const workers = [
    ...PIPELINE_DEPTHS.map((depth) => new Writer(scene, fork(), depth)),
    ...[Spanner, Scanner, Transactor].flatMap((Kind) => [0, 1].map(() => new Kind(scene, fork()))),
  ];
  const upheaval = new Upheaval(scene, workers, random);
  let working: Promise<unknown> | undefined;
  let what = "at first";
  try {
    await fill(scene);
    working = Promise.all(workers.map((worker, at) => worker.run(at)));
    await upheaval.untilAllWork();
    for (const [round, failover] of rounds.entries()) {
      what = `in round ${round} (${failover})`;
      await upheaval.round(failover);
    }
    what = "at last";
    const { scans } = scene.counts;
    await until(
      () => scene.counts.scans > scans,
      RECOVERS_WITHIN_MS,
      () => "a whole SCAN",
    );
    scene.isOver = true;
    await working;
    await upheaval.checkTracks();
    return { ...scene.counts, closed: scene.closings.length, ...upheaval.moves };
  } catch (reason) {
    const logs = nodes.cluster.members.map(
      ({ log, port }, at) => `--- ${port}, plain port ${nodes.plainPort(at)}\n${log.slice(-1200)}`,
    );
    const lines = [`${what}, with seed ${seed}: ${reason}`, ...scene.faults.slice(0, 5), ...logs];
    throw new Error(lines.join("\n"));
  } finally {
    scene.isOver = true;
    await nodes.stop();
    await working;
  }
}

/** Writes the fixed keys, and waits until all replicas have them. */
async function fill({ nodes, fixedKeys }: Scene): Promise<void> {
  const client = await nodes.connect(0);
  const replicaCount = (await nodes.member(0).fields("replication")).get("connected_slaves");
  const set = ["MSET", ...fixedKeys.flatMap((key) => [key, key])];
  const replies = await client.pipeline([set, ["WAIT", Number(replicaCount), RECOVERS_WITHIN_MS]]);
  expect(replies).toEqual(["OK", Number(replicaCount)]);
  client.close();
}
