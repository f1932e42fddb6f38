import { restIdleClientsMax, restWaitSecondsMax } from "../../base/limits.ts";
import type { HttpPeer } from "../../base/net/http-peer.ts";
import type { Node } from "../../node/node.ts";
import { freePlaces } from "../http-link.ts";
import type { Caller } from "./admission.ts";
import { RestRefusal } from "./refusal.ts";
import { RequestLink } from "./request-link.ts";

const stopping = new RestRefusal(503, "LOADING this node is shutting down. No command has run.");

/**
 * Keeps the internal clients of finished REST requests for reuse. A client is reused only for the same caller from the
 * same host, because other nodes are told the caller and the host only when the client is opened.
 */
export class LinkPool {
  private readonly idle = new Map<Caller, Map<string, RequestLink[]>>();
  private readonly busy = new Set<RequestLink>();
  private idleCount = 0;
  private isSweepDue = false;

  constructor(private readonly node: Node) {}

  take(caller: Caller, peer: HttpPeer): RequestLink | RestRefusal {
    if (this.node.plain.isStopping) return stopping;
    let link = this.takeIdle(caller, peer);
    if (link === undefined) {
      link = new RequestLink(this.node, peer);
      const refusal = link.open(caller);
      if (refusal !== undefined) return refusal;
    }
    link.peer = peer;
    link.seconds = 0;
    this.busy.add(link);
    this.sweepLater();
    return link;
  }

  private takeIdle(caller: Caller, { remoteIp }: HttpPeer): RequestLink | undefined {
    const links = this.idle.get(caller)?.get(remoteIp);
    for (let link = links?.pop(); link !== undefined; link = links?.pop()) {
      this.idleCount--;
      // Under steady load, a client would keep the limits of several shards long after the cluster has shrunk to one.
      if (link.strategy === "spread" && this.node.plain.strategy !== "spread") link.close();
      if (!link.isClosed) return link;
    }
    return undefined;
  }

  release(link: RequestLink, caller: Caller, isClean: boolean): void {
    this.busy.delete(link);
    // Idle clients must not take the places of others.
    const hasRoom = this.idleCount < Math.min(restIdleClientsMax, freePlaces(this.node) / 2 - 1);
    if (!isClean || link.isClosed || !hasRoom) {
      link.close();
      return;
    }
    const byHost = this.idle.get(caller) ?? new Map<string, RequestLink[]>();
    const links = byHost.get(link.peer.remoteIp) ?? [];
    if (links.length === 0) this.idle.set(caller, byHost.set(link.peer.remoteIp, links));
    links.push(link);
    link.seconds = 0;
    this.idleCount++;
  }

  private sweepLater(): void {
    if (this.isSweepDue) return;
    this.isSweepDue = true;
    this.node.system.after(1000, () => this.sweep());
  }

  /** Ends the requests that have waited too long, and closes the clients that were idle at the last sweep, too. */
  private sweep(): void {
    this.isSweepDue = false;
    for (const link of this.busy) if (++link.seconds > restWaitSecondsMax) link.giveUp();
    for (const [caller, byHost] of this.idle) {
      for (const [host, links] of byHost) {
        // The oldest are at the start.
        const oldCount = links.filter((link) => ++link.seconds > 1).length;
        for (const link of links.splice(0, oldCount)) link.close();
        this.idleCount -= oldCount;
        if (links.length === 0) byHost.delete(host);
      }
      if (byHost.size === 0) this.idle.delete(caller);
    }
    if (this.busy.size + this.idle.size > 0) this.sweepLater();
  }
}
