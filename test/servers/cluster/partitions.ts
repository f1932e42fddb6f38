/**
 * Partitions of a cluster of three primaries and three replicas, each in its own network namespace, while clients
 * write. The side with the majority must take over, the other side must refuse writes, and after healing all must agree
 * and have every write that a replica had confirmed.
 */
import { expect } from "bun:test";
import { Prng } from "../../../src/base/prng.ts";
import { keyOfPart } from "../../support/clients/hash-slot.ts";
import { type ClusterMember, NODE_TIMEOUT_MS, TestCluster } from "../../support/cluster/cluster.ts";
import { TestNetwork } from "../../support/faults/network.ts";
import { randomMoment } from "../../support/run/time.ts";
import { until } from "../../support/servers/server.ts";
import { ConfirmedWrites } from "../../support/workloads/confirmed-writes.ts";
import { WriteProbe, writesIn } from "../../support/workloads/write-probe.ts";

const SHARDS = 3;
const NODES = 2 * SHARDS;
/** A node sends pings twice per node timeout, and notices the loss of the others a node timeout after the next one. */
const CUT_OFF_WRITES_MAX = writesIn(1.5 * NODE_TIMEOUT_MS + 500);
const HEALS_WITHIN_MS = 30_000;

export const faults = ["node", "side", "mute", "deaf", "link", "flapping"] as const;
export type Fault = (typeof faults)[number];

export interface PartitionOptions {
  readonly seed: number;
  /** One after the other; between them the cluster recovers. */
  readonly faults: readonly Fault[];
}

export async function runPartitions(options: PartitionOptions): Promise<void> {
  const network = TestNetwork.create(NODES);
  let cluster: TestCluster | undefined;
  try {
    cluster = await TestCluster.start({
      kinds: Array(NODES).fill("atoll"),
      places: network.places,
      args: ["--protected-mode", "no"],
    });
    await cluster.form(SHARDS);
    await new Partitions(cluster, network, options).run();
  } finally {
    await cluster?.stop();
    network.close();
  }
}

class Partitions {
  private readonly random: Prng;
  private readonly writes: ConfirmedWrites;
  /** One for each node; node `i` belongs to shard `i % SHARDS`. */
  private readonly probes: readonly WriteProbe[];

  constructor(
    private readonly cluster: TestCluster,
    private readonly network: TestNetwork,
    private readonly options: PartitionOptions,
  ) {
    this.random = new Prng(options.seed);
    this.writes = new ConfirmedWrites(cluster);
    this.probes = cluster.members.map(
      (member, index) => new WriteProbe(member, keyOfPart(index % SHARDS, SHARDS)),
    );
    for (const [index, probe] of this.probes.entries())
      probe.rival = this.probes[(index + SHARDS) % NODES];
  }

  async run(): Promise<void> {
    const { options, cluster, network, writes, random } = this;
    try {
      await until(() => writes.values.size > 100, HEALS_WITHIN_MS);
      for (const [round, fault] of options.faults.entries()) {
        const what = `fault ${round} (${fault}), seed ${options.seed}`;
        await randomMoment(random, NODE_TIMEOUT_MS);
        if (fault === "flapping") await this.flap();
        else await this.partition(fault, what);
        network.heal();
        await cluster.untilOk(HEALS_WITHIN_MS);
        await writes.expectKept(what);
        this.expectOnePrimary(what);
      }
    } finally {
      await Promise.all([writes.stop(), ...this.probes.map((probe) => probe.stop())]);
    }
  }

  /** Cuts connections, and checks what both sides do. */
  private async partition(fault: Exclude<Fault, "flapping">, what: string): Promise<void> {
    const { probes, random } = this;
    const primaries = await this.primaries();
    const cutOff = this.cut(fault, primaries);
    const before = probes.map(({ accepted }) => accepted);
    for (const primary of primaries) {
      const isCutOff = cutOff.includes(primary);
      const server = isCutOff ? (primary + SHARDS) % NODES : primary;
      await probes[server]!.untilAccepted(`${what}: a write at node ${server}`);
    }
    for (const index of cutOff)
      await probes[index]!.untilRefused(`${what}: node ${index} to refuse`);
    await randomMoment(random, 2 * NODE_TIMEOUT_MS);
    for (const index of cutOff) {
      const accepted = probes[index]!.accepted - before[index]!;
      expect(accepted, `${what}: node ${index} is cut off`).toBeLessThan(CUT_OFF_WRITES_MAX);
    }
  }

  /** Returns the nodes that have lost contact with the majority. */
  private cut(fault: Exclude<Fault, "flapping">, primaries: readonly number[]): readonly number[] {
    const { random, network } = this;
    const all = [...Array(NODES).keys()];
    const one = random.below(NODES);
    const others = all.filter((index) => index !== one);
    switch (fault) {
      case "link": {
        const other = random.pick(others);
        network.cut(one, other);
        network.cut(other, one);
        return [];
      }
      case "mute":
        network.cut(one, ...others);
        return [one];
      case "deaf":
        for (const other of others) network.cut(other, one);
        return [one];
      case "node":
      case "side": {
        const side = fault === "node" ? [one] : this.minority(primaries);
        const rest = all.filter((index) => !side.includes(index));
        for (const index of side) network.cut(index, ...rest);
        for (const index of rest) network.cut(index, ...side);
        return side;
      }
    }
  }

  /** Returns one primary and the replicas of one or both others, so that the rest can serve all slots. */
  private minority(primaries: readonly number[]): number[] {
    const { random } = this;
    const primary = random.pick(primaries);
    const replicas = primaries
      .filter((index) => index !== primary)
      .map((index) => (index + SHARDS) % NODES);
    return [primary, ...(random.chance(0.5) ? replicas : [random.pick(replicas)])];
  }

  /** Connections fail and work again too quickly for the cluster to recover in between. */
  private async flap(): Promise<void> {
    const { random, network } = this;
    for (let count = 0; count < 12; count++) {
      const from = random.below(NODES);
      const to = (from + 1 + random.below(NODES - 1)) % NODES;
      network.cut(from, to);
      if (random.chance(0.7)) network.cut(to, from);
      if (random.chance(0.2)) network.heal();
      await randomMoment(random, NODE_TIMEOUT_MS);
    }
  }

  private async primaries(): Promise<number[]> {
    const isPrimary = async (member: ClusterMember): Promise<boolean> =>
      (await member.fields("replication")).get("role") === "master";
    const roles = await Promise.all(this.cluster.members.map(isPrimary));
    return [...roles.keys()].filter((index) => roles[index]);
  }

  /** A primary that is cut off serves its slots until it notices. Its replica must not serve them for long meanwhile. */
  private expectOnePrimary(what: string): void {
    for (const probe of this.probes) {
      expect(probe.sideBySide, `${what}: two primaries`).toBeLessThan(writesIn(NODE_TIMEOUT_MS));
    }
  }
}
