/** Restarts nodes of `atoll up` that have died, in a way that loses no data and does not overload the machine. */

import { messageOf } from "../../base/attempt.ts";
import { type NodeLine, parseClusterNodes } from "../cluster/node-lines.ts";
import { infoNumber } from "../shared/info-fields.ts";
import { RespClient } from "../shared/resp-client.ts";
import type { NodePlace, NodeProcess } from "./node.ts";

export interface RestarterModules {
  /** The running process of each node, by port. Restarted ones replace the old entries. */
  readonly nodes: Map<number, NodeProcess>;
  readonly start: (place: NodePlace) => NodeProcess;
  readonly print: (text: string) => void;
  readonly password: string | undefined;
}

const DELAY_MS_MIN = 1_000;
const DELAY_MS_MAX = 60_000;
/** A node that ran for at least this time does not count as failing at every start. */
const STABLE_MS = 60_000;
const READY_WITHIN_MS = 60_000;
const POLL_MS = 200;
/** In node timeouts. An election, if there is one, is complete long before that. */
const TAKEOVER_TIMEOUTS_MAX = 10;

/** Returns the delay before a restart, after `failures` failed starts in a row: one second to one minute. */
export function restartDelayMs(failures: number): number {
  return Math.min(DELAY_MS_MIN * 2 ** failures, DELAY_MS_MAX);
}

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

export class NodeRestarter {
  private stopped = false;

  constructor(private readonly modules: RestarterModules) {}

  /** Starts to watch all nodes. */
  watch(): void {
    for (const node of this.modules.nodes.values()) void this.restartOnExit(node);
  }

  /** Stops restarting nodes. */
  stop(): void {
    this.stopped = true;
  }

  /**
   * Waits until a replica has taken over. If the primary were restarted before that, it would come back with the data
   * of its last save, and the replica would discard its newer data. When too few primaries are left for an election, a
   * replica gets the command to take over. That is safe here, because the primary's process has certainly ended.
   */
  async waitForTakeover(place: NodePlace): Promise<void> {
    let deadline: number | undefined;
    while (!this.stopped) {
      const view = await this.view();
      const isRunning = (port: number): boolean => port !== place.port && this.isRunning(port);
      const succession = view && takeoverOf(view.nodes, place.port, isRunning);
      if (view === undefined || succession === undefined) return;
      if (!succession.canElect) await this.forceFailover(succession.replicas);
      deadline ??= Date.now() + view.nodeTimeoutMs * TAKEOVER_TIMEOUTS_MAX;
      if (Date.now() > deadline) return;
      await Bun.sleep(POLL_MS);
    }
  }

  private async restartOnExit(first: NodeProcess): Promise<void> {
    let node = first;
    let failures = 0;
    for (;;) {
      const exit = await node.exited;
      if (Date.now() - node.startedAt >= STABLE_MS) failures = 0;
      let reason = `died ${node.exitText(exit)}`;
      for (;;) {
        if (this.stopped) return;
        const delayMs = restartDelayMs(failures);
        failures += 1;
        this.modules.print(
          `Node ${node.name} ${reason}\n` +
            `It will be restarted in ${delayMs / 1000} s, or later if a replica has to take over first.\n`,
        );
        await Bun.sleep(delayMs);
        await this.waitForTakeover(node.place);
        if (this.stopped) return;
        try {
          node = this.modules.start(node.place);
          break;
        } catch (error) {
          reason = `cannot be started: ${messageOf(error)}`;
        }
      }
      void this.announce(node);
    }
  }

  private async announce(node: NodeProcess): Promise<void> {
    try {
      await node.ready(READY_WITHIN_MS);
      if (!this.stopped) this.modules.print(`Node ${node.name} is running again.\n`);
    } catch {
      // If the process has ended, the loop that restarts it reports that.
    }
  }

  /** Makes the replica with the greatest replication offset a primary. */
  private async forceFailover(replicas: readonly NodeLine[]): Promise<void> {
    let best: RespClient | undefined;
    let most = 0;
    for (const { host, port } of replicas) {
      const client = await this.connect({ host, port });
      const info = await client?.text("INFO", "replication").catch(() => "");
      const offset = infoNumber(info ?? "", "slave_repl_offset") ?? 0;
      if (offset > most) {
        best?.close();
        best = client;
        most = offset;
      } else {
        client?.close();
      }
    }
    // The command may fail, or the node may already be a primary. The next look at the cluster shows the result.
    await best?.call("CLUSTER", "FAILOVER", "TAKEOVER").catch(() => undefined);
    best?.close();
  }

  private async connect(address: { host: string; port: number }): Promise<RespClient | undefined> {
    try {
      const tls = this.modules.nodes.get(address.port)?.place.tls;
      return await RespClient.connect({ ...address, tls, password: this.modules.password });
    } catch {
      return undefined;
    }
  }

  /** Returns true for a node that is not on this machine: only the cluster can judge it. */
  private isRunning(port: number): boolean {
    const node = this.modules.nodes.get(port);
    return node === undefined || node.exit === undefined;
  }

  /** Returns the cluster's state as the first node that responds sees it, or undefined when no node responds. */
  private async view(): Promise<{ nodes: NodeLine[]; nodeTimeoutMs: number } | undefined> {
    for (const { exit, place } of this.modules.nodes.values()) {
      if (exit !== undefined) continue;
      const client = await this.connect(place);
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
