import { RedirectKind } from "../../../assembly/abi.ts";
import type { ClusterCore } from "../../cluster/core.ts";
import type { ClusterEvent } from "../../cluster/events.ts";
import { tickMs } from "../../cluster/limits.ts";
import type { BareNode } from "../bare-node.ts";
import type { Client } from "../clients/client.ts";
import type { Router } from "../execution/parts.ts";
import { originOf } from "./origin.ts";
import type { ClusterBus } from "./ports.ts";
import { redirectBlocked } from "./slots.ts";

/** Sends clients and their messages to other nodes, and notices when those may have replaced this one. */
export class ClusterRouter implements Router {
  stallDeadlineMs = Number.POSITIVE_INFINITY;

  constructor(
    private readonly node: BareNode,
    private readonly core: ClusterCore,
    private readonly dispatch: (event: ClusterEvent) => void,
    private readonly bus: ClusterBus,
  ) {}

  get linkCount(): number {
    return this.core.queries.connectionCount;
  }

  redirect(slot: number, kind: RedirectKind, client: Client): string {
    const { queries } = this.core;
    const origin = originOf(client, this.node.configuration);
    if (kind === RedirectKind.Ask) {
      const { migratingTo } = queries.slot(slot);
      const target =
        migratingTo === null
          ? null
          : queries.endpointOfNode(migratingTo, !client.link.usesTls, origin);
      if (target !== null) return `ASK ${slot} ${target.host}:${target.port}`;
    }
    const owner = queries.endpointOfSlot(slot, !client.link.usesTls, origin);
    if (owner === null) return "CLUSTERDOWN Hash slot not served";
    return `MOVED ${slot} ${owner.host}:${owner.port}`;
  }

  publish(channel: Uint8Array, message: Uint8Array, sharded: boolean): void {
    this.dispatch({ kind: "publish", channel, message, sharded });
  }

  redirectBlocked(lost?: ReadonlySet<number>): void {
    const moved = (slot: number, client: Client) => this.redirect(slot, RedirectKind.Moved, client);
    redirectBlocked(this.node, moved, lost);
  }

  serveDuringScript(): void {
    this.bus.serveNow();
  }

  onStalled(): void {
    // The next tick sets a new deadline.
    this.stallDeadlineMs = Number.POSITIVE_INFINITY;
    if (!this.node.cron.paused) this.dispatch({ kind: "stalled" });
  }

  /** Called before each tick. */
  watchStall(): void {
    const nowMs = this.node.clock.monotonicMs();
    if (nowMs > this.stallDeadlineMs) this.onStalled();
    this.stallDeadlineMs = nowMs + stallMs(this.node);
  }

  /** During a script no ticks come, but a node that receives messages would learn that it was replaced. */
  postponeStall(): void {
    const nowMs = this.node.clock.monotonicMs();
    if (nowMs <= this.stallDeadlineMs) this.stallDeadlineMs = nowMs + stallMs(this.node);
  }
}

/**
 * Returns after how many milliseconds without a tick the other nodes may have replaced this one. The usual time between
 * ticks does not count, however short the node timeout is: the others need ticks, too, to suspect a node and to elect.
 */
function stallMs({ configuration, cron }: BareNode): number {
  return Math.max(configuration.get("cluster-node-timeout"), cron.intervalMs + 2 * tickMs);
}
