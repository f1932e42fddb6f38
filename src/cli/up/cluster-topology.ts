/** The cluster of `atoll up`: creates it, and lets a replica take over before a dead primary returns. */
import { countPrimaries } from "../cluster/formation.ts";
import { untilServed } from "../cluster/join.ts";
import { ManagedNode } from "../cluster/node.ts";
import { type NodeLine, parseClusterNodes } from "../cluster/node-lines.ts";
import { RespClient } from "../shared/resp-client.ts";
import { UpCluster } from "./cluster.ts";
import { placesOf } from "./layout.ts";
import type { NodePlace } from "./node.ts";
import { passwordOf } from "./options.ts";
import { commandLine, suggest } from "./suggestion.ts";
import { connectTo, promoteFreshest, TAKEOVER_POLL_MS, TAKEOVER_TIMEOUTS_MAX } from "./takeover.ts";
import { OK_WITHIN_MS, type Topology, type UpContext } from "./topology.ts";

export interface Takeover {
  /** Working replicas of the lost primary; at least one. */
  readonly replicas: readonly NodeLine[];
  /** Enough primaries are left to vote. */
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
): Takeover | undefined {
  const lives = (node: NodeLine): boolean => !node.flags.includes("fail") && isRunning(node.port);
  const lost = nodes.find((node) => node.port === port);
  if (lost === undefined || !lost.isPrimary || lost.slots.length === 0) return undefined;
  const replicas = nodes.filter((node) => node.primaryId === lost.id && lives(node));
  if (replicas.length === 0) return undefined;
  const voters = nodes.filter(({ isPrimary, slots }) => isPrimary && slots.length > 0);
  return { replicas, canElect: voters.filter(lives).length * 2 > voters.length };
}

export class ClusterTopology implements Topology {
  readonly password: string | undefined;
  private readonly places: NodePlace[];

  constructor(private readonly context: UpContext) {
    this.password = passwordOf(context.options.serverArguments);
    this.places = placesOf(context.directory, context.layout);
  }

  stages(): NodePlace[][] {
    return [this.places];
  }

  howToConnect(access: (port: number) => string[]): string[] {
    const { host, port, nodes } = this.context.layout;
    return [
      `Connect with     ${commandLine("cli", "-c", ...access(port))}`,
      `or any client    ${host}:${port} to ${host}:${port + nodes - 1}, in cluster mode`,
    ];
  }

  async settle(): Promise<void> {
    const { options, layout } = this.context;
    const clients = await this.connectAll();
    const print = (text: string): void => {
      if (options.verbose || /^\[(?:ERR|WARNING)\]/.test(text)) this.context.print(text);
    };
    const cluster = new UpCluster(clients, print);
    try {
      if (layout.formed) {
        this.context.print(
          "The nodes have loaded their files; waiting until the cluster is ok...\n",
        );
        const isOk = await untilServed(cluster, OK_WITHIN_MS);
        await cluster.check();
        const status = suggest("status", options.directory);
        if (!isOk) print(`[WARNING] The cluster is not ok yet; ${status} shows its nodes.\n`);
        return;
      }
      const { nodes, replicas } = layout;
      const primaries = countPrimaries(nodes, replicas);
      this.context.print(
        `Creating a cluster of ${primaries} primaries and ${nodes - primaries} replicas...\n`,
      );
      await cluster.create(primaries);
      if (!(await untilServed(cluster, OK_WITHIN_MS))) {
        throw new Error(`cluster_state is not ok within ${OK_WITHIN_MS / 1000} s`);
      }
      const problem = await cluster.check();
      if (problem !== undefined) throw new Error(problem);
    } finally {
      for (const client of clients.values()) client.close();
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
   * When too few primaries are left for an election, a replica gets the command to take over. That is safe here,
   * because the primary's process has certainly ended.
   */
  async waitForTakeover(place: NodePlace): Promise<void> {
    let deadline: number | undefined;
    while (!this.context.isStopping()) {
      const view = await this.view();
      const isRunning = (port: number): boolean => port !== place.port && this.isRunning(port);
      const succession = view && takeoverOf(view.nodes, place.port, isRunning);
      if (view === undefined || succession === undefined) return;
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
  private async view(): Promise<{ nodes: NodeLine[]; nodeTimeoutMs: number } | undefined> {
    for (const { exit, place } of this.context.nodes.values()) {
      if (exit !== undefined) continue;
      const client = await connectTo(place, this.password);
      if (client === undefined) continue;
      try {
        const nodes = parseClusterNodes(await client.text("CLUSTER", "NODES"));
        const timeout = await client.call("CONFIG", "GET", "cluster-node-timeout");
        return { nodes, nodeTimeoutMs: Number(timeout.items[1]?.text ?? 0) };
      } catch {
        // Try the next node.
      } finally {
        client.close();
      }
    }
    return undefined;
  }
}
