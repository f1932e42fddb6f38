/** The `Router` that command execution uses in cluster mode, for MOVED and ASK replies and for Pub/Sub. */

import { RedirectKind } from "../../../assembly/abi.ts";
import { scriptSilenceMsMax } from "../../base/limits.ts";
import { HEADER_BYTES } from "../../cluster/bus/layout.ts";
import type { PublishBody } from "../../cluster/bus/message.ts";
import { PublicationRun, readPublications } from "../../cluster/bus/publications.ts";
import type { ClusterCore } from "../../cluster/core.ts";
import type { ClusterEvent } from "../../cluster/events.ts";
import { offsetSamplePeriodMs, tickMs } from "../../cluster/limits.ts";
import type { BareNode } from "../bare-node.ts";
import type { Client } from "../clients/client.ts";
import type { DataNode } from "../data-node.ts";
import type { Router } from "../execution/parts.ts";
import { noteGarbage } from "../system.ts";
import { originOf } from "./origin.ts";
import type { ClusterBus } from "./ports.ts";
import { redirectBlocked } from "./slots.ts";

/**
 * Redirects clients to other nodes, forwards published messages, and detects when this node has stalled or lost its
 * lease, and so may have been replaced.
 */
export class ClusterRouter implements Router {
  deadlineMs = Number.POSITIVE_INFINITY;
  /**
   * If no tick runs before this deadline, the process has stalled for so long that the cluster may have replaced this
   * node.
   */
  private stallDeadlineMs = Number.POSITIVE_INFINITY;
  private nextSampleMs = 0;
  /**
   * The batch of messages that clients have published in this turn of the event loop, and that have not been sent yet.
   */
  private readonly run = new PublicationRun();
  private runType: PublishBody["type"] = "publish";
  private isSendDue = false;
  private readonly sendAtTurnEnd = (): void => {
    this.isSendDue = false;
    this.sendPublished();
  };

  constructor(
    private readonly node: DataNode,
    private readonly core: ClusterCore,
    private readonly dispatch: (event: ClusterEvent) => void,
    private readonly bus: ClusterBus,
    private readonly isInSite = false,
  ) {}

  /** Number of connections with known nodes. */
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

  publish(isSharded: boolean): void {
    const { run, node } = this;
    const { arguments: given, memory } = node.engine;
    const type = isSharded ? "publishShard" : "publish";
    const bytes =
      HEADER_BYTES * (run.count + 1) + run.length + given.lengthOf(1) + given.lengthOf(2);
    if (type !== this.runType || bytes > runBytesMax) this.sendPublished();
    if (run.count === 0) {
      if (this.linkCount === 0) return;
      if (!this.isSendDue) node.system.soon(this.sendAtTurnEnd);
      this.isSendDue = true;
      this.runType = type;
    }
    run.add(
      memory.bytes,
      given.addressOf(1),
      given.lengthOf(1),
      given.addressOf(2),
      given.lengthOf(2),
    );
    if (run.length > runBytesMax) this.sendPublished();
  }

  /**
   * Sends the pending batch of published messages. Called before any other event reaches the core, because that event
   * may change which nodes receive them.
   */
  sendPublished(): void {
    // A message may announce a write, so, like a reply, it waits until the write is in the append-only file. The
    // exception is a batch that fills up inside a script or transaction, which is sent before their writes are logged.
    if (this.run.count > 0) this.node.journal.barrier.pass();
    if (this.run.count === 0) return;
    noteGarbage(this.node.system, this.run.length);
    this.dispatch({ kind: "publish", body: this.run.take(this.runType) });
  }

  /** Gives the messages of another node to this node's subscribers. */
  deliver(body: PublishBody): void {
    const { publisher, system } = this.node;
    noteGarbage(system, body.items.length);
    const isSharded = body.type === "publishShard";
    readPublications(body, (bytes, channelAt, channelLength, at, length) => {
      publisher.publishBytes(isSharded, bytes, channelAt, channelLength, at, length);
    });
  }

  redirectBlocked(lost?: ReadonlySet<number>): void {
    const moved = (slot: number, client: Client) => this.redirect(slot, RedirectKind.Moved, client);
    redirectBlocked(this.node, moved, lost);
  }

  /** In a site, a node would be suspected, or replaced, before a script has reached `busy-reply-threshold`. */
  get scriptSilenceMs(): number {
    if (!this.isInSite) return Number.POSITIVE_INFINITY;
    const timeoutMs = this.node.configuration.get("cluster-node-timeout");
    return Math.min(timeoutMs / 8, scriptSilenceMsMax);
  }

  serveDuringScript(isAlone: boolean): void {
    this.sendPublished();
    this.bus.serveNow(isAlone);
  }

  onDeadline(nowMs: number): void {
    const { core, node } = this;
    if (nowMs > this.stallDeadlineMs) this.onStalled();
    if (nowMs >= core.leaseEndMs) this.dispatch({ kind: "leaseEnded" });
    if (nowMs >= this.nextSampleMs) {
      this.nextSampleMs = nowMs + offsetSamplePeriodMs;
      core.sampleOffset(node.journal.stream.streamOffset, node.clock.steadyMs());
    }
    this.updateDeadline();
  }

  /**
   * Recomputes when `onDeadline` is next due. Called after each event of the core. Only a primary that holds a lease
   * samples its offset between ticks.
   */
  updateDeadline(): void {
    const { leaseEndMs } = this.core;
    const sampleMs = leaseEndMs === Number.POSITIVE_INFINITY ? leaseEndMs : this.nextSampleMs;
    this.deadlineMs = Math.min(this.stallDeadlineMs, leaseEndMs, sampleMs);
  }

  private onStalled(): void {
    // The next tick sets a new deadline.
    this.stallDeadlineMs = Number.POSITIVE_INFINITY;
    if (!this.node.cron.paused) this.dispatch({ kind: "stalled" });
  }

  /**
   * Tells the core if the process has stalled since the last tick, and sets the next deadline. Called before each tick.
   */
  watchStall(): void {
    const nowMs = this.node.clock.monotonicMs();
    if (nowMs > this.stallDeadlineMs) this.onStalled();
    this.stallDeadlineMs = nowMs + stallMs(this.node);
  }

  /**
   * Extends the stall deadline during a long script. No ticks run then, but a node that still receives bus messages
   * would learn if it was replaced.
   */
  postponeStall(): void {
    const nowMs = this.node.clock.monotonicMs();
    if (nowMs <= this.stallDeadlineMs) this.stallDeadlineMs = nowMs + stallMs(this.node);
  }
}

/**
 * Returns how long this node may go without a tick before the other nodes may have replaced it. However short the node
 * timeout is, a normal interval between ticks is never a stall, because the other nodes also need ticks to suspect a
 * node and hold an election.
 */
function stallMs({ configuration, cron }: BareNode): number {
  return Math.max(configuration.get("cluster-node-timeout"), cron.intervalMs + 2 * tickMs);
}

/** The maximum size on the wire of a batch of published messages. A batch with a single message may be larger. */
const runBytesMax = 240 * 1024;
