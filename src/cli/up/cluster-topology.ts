/**
 * The cluster variant of `Topology` for `atoll up`. It creates the cluster, and lets a replica take over before a dead
 * primary is restarted.
 */
import { addressText } from "../../base/net/address.ts";
import { majorityOf, VOTERS_MIN, votesByRole } from "../../base/redis/votes.ts";
import { ManagedNode } from "../../remote/managed-node.ts";
import { poll } from "../../remote/poll.ts";
import { RespClient } from "../../remote/resp-client.ts";
import { readClusterFacts } from "../../resp/cluster-info.ts";
import { infoText } from "../../resp/info-fields.ts";
import { type NodeLine, parseClusterNodes } from "../../resp/node-lines.ts";
import type { NodePlace } from "../../supervisor/node.ts";
import { commandLine, describeRoles, suggest } from "../../supervisor/texts.ts";
import { failoverOf, untilProtected, untilServed } from "../cluster/manager/join.ts";
import { TWO_SHARDS } from "../cluster/members/formation.ts";
import { UpCluster } from "./cluster.ts";
import { plainDirective } from "./config-file.ts";
import { placesOf } from "./layout.ts";
import { passwordOf } from "./options.ts";
import { primariesOf } from "./shape.ts";
import { connectTo, promoteFreshest, TAKEOVER_POLL_MS, TAKEOVER_TIMEOUTS_MAX } from "./takeover.ts";
import { OK_WITHIN_MS, type Topology, type UpContext } from "./topology.ts";

interface View {
  readonly nodes: readonly NodeLine[];
  readonly nodeTimeoutMs: number;
  readonly doReplicasVote: boolean;
}

export interface Takeover {
  /** Working replicas of the lost primary; at least one. */
  readonly replicas: readonly NodeLine[];
  /** Enough voters are left. */
  readonly canElect: boolean;
}

/**
 * Returns which replicas may replace the primary at `port`, or undefined when there are none or it has already been
 * replaced. `isRunning` returns whether a node on this machine is running.
 */
export function takeoverOf(
  nodes: readonly NodeLine[],
  port: number,
  isRunning: (port: number) => boolean,
  doReplicasVote = false,
): Takeover | undefined {
  const lives = (node: NodeLine): boolean => !node.flags.includes("fail") && isRunning(node.port);
  const lost = nodes.find((node) => node.port === port);
  if (lost === undefined || !lost.isPrimary || lost.slots.length === 0) return undefined;
  const replicas = nodes.filter((node) => node.primaryId === lost.id && lives(node));
  if (replicas.length === 0) return undefined;
  const voters = nodes.filter(({ isPrimary, slots, primaryId }) =>
    votesByRole(
      isPrimary ? "primary" : "replica",
      slots.length > 0 || primaryId === lost.id,
      doReplicasVote,
    ),
  );
  return { replicas, canElect: voters.filter(lives).length >= majorityOf(voters.length) };
}

/** A replica with much data needs longer, and the cluster serves without it. */
const SYNCHRONIZED_WITHIN_MS = 5000;

/** Until then a replica cannot take over, and may refuse the user's next command with LOADING. */
async function untilSynchronized(clients: readonly RespClient[]): Promise<void> {
  await poll(async () => {
    const infos = await Promise.all(clients.map((client) => client.send(["INFO", "replication"])));
    return infos.every(({ text }) => infoText(text, "master_link_status") !== "down");
  }, SYNCHRONIZED_WITHIN_MS);
}

const SEVERAL_SHARDS =
  "With several shards, the keys of a transaction or script must be in one slot. Job queues need --shards 1.";

export class ClusterTopology implements Topology {
  readonly password: string | undefined;
  private readonly places: NodePlace[];
  /** The primaries with slots when the nodes had settled. The operator may have changed their number. */
  private shards = 0;

  constructor(private readonly context: UpContext) {
    this.password = passwordOf(context.options.serverArguments);
    this.places = placesOf(context.directory, context.layout);
  }

  stages(): NodePlace[][] {
    return [this.places];
  }

  howToConnect(access: (port: number) => string[]): string[] {
    const { host, port, plainPort, nodes, tls } = this.context.layout;
    const range = (first: number): string =>
      nodes === 1 ? `${host}:${first}` : `${host}:${first} to ${host}:${first + nodes - 1}`;
    const lines = [
      `Connect with     ${commandLine("cli", "-c", ...access(port))}`,
      `or any client    ${range(port)}, in cluster mode`,
    ];
    if (plainPort === undefined) return lines;
    const url = `${tls ? "rediss" : "redis"}://${addressText(host, plainPort)}`;
    return [
      ...lines,
      `Plain ports      ${range(plainPort)}, each like a single server`,
      `Connect with     ${commandLine("cli", ...access(plainPort))}`,
      `or any client    ${url}`,
      ...(this.shards > 1 ? [SEVERAL_SHARDS] : []),
    ];
  }

  async settle(): Promise<void> {
    const { options, layout, print } = this.context;
    const clients = await this.connectAll();
    const cluster = new UpCluster(clients, print, options.verbose === true);
    try {
      if (layout.formed) {
        if (options.plainPort !== undefined) await this.setPlainPorts([...clients.values()]);
        print("The nodes have loaded their files; waiting until the cluster is ok...\n");
        const isOk = await untilServed(cluster, OK_WITHIN_MS);
        if (isOk) await untilSynchronized([...clients.values()]);
        await cluster.check();
        const status = suggest("status", options.directory);
        if (!isOk) print(`[WARNING] The cluster is not ok yet; ${status} shows its nodes.\n`);
        else await this.reportFailover(cluster);
        return;
      }
      const primaries = primariesOf(layout);
      print(`Creating a cluster of ${describeRoles(primaries, layout.nodes - primaries)}...\n`);
      if (primaries === 2) print(`[WARNING] ${TWO_SHARDS}\n`);
      await cluster.create(primaries);
      if (!(await untilServed(cluster, OK_WITHIN_MS))) {
        throw new Error(`cluster_state is not ok within ${OK_WITHIN_MS / 1000} s`);
      }
      await untilSynchronized([...clients.values()]);
      const problem = await cluster.check();
      if (problem !== undefined) throw new Error(problem);
      await this.reportFailover(cluster);
    } finally {
      this.shards = cluster.shards;
      for (const client of clients.values()) client.close();
    }
  }

  private async reportFailover(cluster: UpCluster): Promise<void> {
    if (cluster.shards !== 1) return;
    if (this.places.length >= VOTERS_MIN) await untilProtected(cluster, OK_WITHIN_MS);
    const verdict = await failoverOf(cluster);
    if (verdict === undefined) return;
    this.context.print(`${verdict.isAutomatic ? "" : "[WARNING] "}${verdict.text}\n`);
  }

  /** Nodes that were already running have not read their changed files. */
  private async setPlainPorts(clients: readonly RespClient[]): Promise<void> {
    for (const [at, place] of this.places.entries()) {
      await clients[at]!.call("CONFIG", "SET", plainDirective(place), String(place.plainPort ?? 0));
    }
  }

  private async connectAll(): Promise<Map<ManagedNode, RespClient>> {
    const entries = this.places.map(async ({ host, port, tls }) => {
      // On a slow machine, nodes that have just started need seconds for their first replies.
      const access = { host, port, tls, password: this.password, timeoutMs: OK_WITHIN_MS };
      const client = await RespClient.connect(access);
      return [new ManagedNode(host, port), client] as const;
    });
    return new Map(await Promise.all(entries));
  }

  /**
   * When too few voters are left for an election, a replica gets the command to take over. That is safe here,
   * because the primary's process has certainly ended.
   */
  async waitForTakeover(place: NodePlace): Promise<void> {
    let deadline: number | undefined;
    while (!this.context.isStopping()) {
      const view = await this.view();
      const isRunning = (port: number): boolean => port !== place.port && this.isRunning(port);
      const succession = view && takeoverOf(view.nodes, place.port, isRunning, view.doReplicasVote);
      if (view === undefined || succession === undefined) return;
      // No durable node serves without the majority, which needs this one back.
      if (!succession.canElect && this.context.layout.durable) return;
      if (!succession.canElect) await this.forceFailover(succession.replicas);
      deadline ??= Date.now() + view.nodeTimeoutMs * TAKEOVER_TIMEOUTS_MAX;
      if (Date.now() > deadline) return;
      await Bun.sleep(TAKEOVER_POLL_MS);
    }
  }

  private forceFailover(replicas: readonly NodeLine[]): Promise<void> {
    const { nodes } = this.context;
    const places = replicas.map(({ host, port }) => ({
      host,
      port,
      tls: nodes.get(port)?.place.tls,
    }));
    return promoteFreshest(places, this.password, ["CLUSTER", "FAILOVER", "TAKEOVER"]);
  }

  /** Returns true for a node that is not on this machine: only the cluster can judge it. */
  private isRunning(port: number): boolean {
    const node = this.context.nodes.get(port);
    return node === undefined || node.exit === undefined;
  }

  /** Returns the cluster's state as the first node that responds sees it, or undefined when no node responds. */
  private async view(): Promise<View | undefined> {
    for (const { exit, place } of this.context.nodes.values()) {
      if (exit !== undefined) continue;
      const client = await connectTo(place, this.password);
      if (client === undefined) continue;
      try {
        const nodes = parseClusterNodes(await client.text("CLUSTER", "NODES"));
        const timeout = await client.call("CONFIG", "GET", "cluster-node-timeout");
        const { replicasVote = false } = readClusterFacts(await client.text("CLUSTER", "INFO"));
        return {
          nodes,
          nodeTimeoutMs: Number(timeout.items[1]?.text ?? 0),
          doReplicasVote: replicasVote,
        };
      } catch {
        // Try the next node.
      } finally {
        client.close();
      }
    }
    return undefined;
  }
}
