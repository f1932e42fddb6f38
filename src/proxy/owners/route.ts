/** Opens the connections to one owner: as channels of one tunnel if the owner has tunnels, and otherwise as sockets. */
import { assert } from "../../base/assert.ts";
import {
  linkKeepAliveMs,
  ownerDialsMax,
  ownerTunnelIdleMs,
  ownerWatchMs,
  tunnelProbeMs,
} from "../../base/limits.ts";
import type { BareNode } from "../../node/bare-node.ts";
import type { SocketEvents } from "../../resp/link.ts";
import { OwnerTunnel } from "../tunnel/owner-tunnel.ts";
import type { ConnectionUser } from "./connection.ts";
import { SocketConnection, type SocketRoute } from "./socket-connection.ts";
import type { OwnerSocket, Whereabouts } from "./whereabouts.ts";

/**
 * A handshake costs both nodes milliseconds with TLS. So one tunnel serves all clients, and without a tunnel only
 * `ownerDialsMax` sockets are being opened at a time. When an attempt fails, all users that wait fail with it.
 */
export class OwnerRoute implements SocketRoute {
  private tunnel: OwnerTunnel | undefined;
  /** Until this time (`Clock.steadyMs`), the owner is taken to have no tunnels. */
  private usesSocketsUntilMs = 0;
  /** Users without a connection yet, oldest first. Each client has a bounded number of them. */
  private readonly waiting = new Set<ConnectionUser>();
  private readonly sockets = new Set<SocketConnection>();
  /** The sockets whose first login has not succeeded yet. */
  private readonly dialling = new Set<SocketConnection>();
  private loggedRefusal = "";
  private usedMs: number;
  private keptAliveMs: number;
  private isClosed = false;

  /** `onRouteClosed` is called when the route must no longer be used. */
  constructor(
    readonly node: BareNode,
    readonly myId: string,
    readonly whereabouts: Whereabouts,
    private readonly onRouteClosed: () => void,
  ) {
    this.usedMs = node.clock.steadyMs();
    this.keptAliveMs = this.usedMs;
    this.watchLater();
  }

  /** The number of open sockets. */
  get linkCount(): number {
    const hasSocket = this.tunnel !== undefined && this.whereabouts.kind === "remote";
    return this.sockets.size + (hasSocket ? 1 : 0);
  }

  connect(user: ConnectionUser): void {
    if (this.tunnel?.isReady) this.tunnel.open(user);
    else {
      this.waiting.add(user);
      this.serveWaiting();
    }
  }

  /** Ends all connections, and the route. */
  close(reason: string): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.onRouteClosed();
    this.tunnel?.close(reason);
    for (const socket of [...this.sockets]) socket.fail(reason);
    this.failWaiting(reason);
  }

  private serveWaiting(): void {
    if (this.isClosed || this.waiting.size === 0) return;
    const usesSockets = this.node.clock.steadyMs() < this.usesSocketsUntilMs;
    if (!usesSockets) this.tunnel ??= this.openTunnel();
    for (const user of this.waiting) {
      const { tunnel } = this;
      const mayOpen = tunnel?.isReady ?? (usesSockets && this.dialling.size < ownerDialsMax);
      if (!mayOpen) return;
      this.waiting.delete(user);
      if (user.isClosed) continue;
      if (tunnel === undefined) this.openSocket(user);
      else tunnel.open(user);
    }
  }

  private failWaiting(reason: string): void {
    const users = [...this.waiting];
    this.waiting.clear();
    for (const user of users) if (!user.isClosed) user.onEnded({ kind: "refused", reason });
  }

  private openTunnel(): OwnerTunnel {
    return new OwnerTunnel(this.node, this.myId, this.whereabouts, {
      onReady: () => this.serveWaiting(),
      onUnsupported: (reason) => {
        this.logRefusal(reason);
        this.tunnel = undefined;
        this.usesSocketsUntilMs = this.node.clock.steadyMs() + tunnelProbeMs;
        this.serveWaiting();
      },
      onLost: (reason) => {
        this.tunnel = undefined;
        this.failWaiting(reason);
      },
    });
  }

  private logRefusal(reason: string): void {
    const { node, whereabouts } = this;
    if (reason === this.loggedRefusal || whereabouts.kind === "local") return;
    this.loggedRefusal = reason;
    node.log.notice(
      `Each plain client needs a connection of its own to ${whereabouts.address}, ` +
        `which has refused a tunnel: ${reason}`,
    );
  }

  // Sockets.

  private openSocket(user: ConnectionUser): void {
    const socket = new SocketConnection(this, user);
    this.sockets.add(socket);
    this.dialling.add(socket);
  }

  dial(events: SocketEvents): OwnerSocket {
    const { whereabouts } = this;
    assert(whereabouts.kind === "remote", "this node has a tunnel for itself");
    return whereabouts.dial(events);
  }

  onLoggedIn(socket: SocketConnection): void {
    if (this.dialling.delete(socket)) this.serveWaiting();
  }

  onClosed(socket: SocketConnection, isUnreached: boolean): void {
    this.sockets.delete(socket);
    this.dialling.delete(socket);
    if (!isUnreached) {
      this.serveWaiting();
      return;
    }
    // The next attempt is a single tunnel. The owner may also return as a release that has them.
    this.usesSocketsUntilMs = 0;
    this.failWaiting("the node cannot be reached");
  }

  // Deadlines. One timer serves all connections.

  private watchLater(): void {
    const timeoutMs = this.node.configuration.get("timeout") * 1000 || Number.POSITIVE_INFINITY;
    const keepAliveMs = Math.min(timeoutMs / 3, linkKeepAliveMs);
    this.node.system.after(Math.min(ownerWatchMs, keepAliveMs), () => this.watch(keepAliveMs));
  }

  private watch(keepAliveMs: number): void {
    const { clock, configuration } = this.node;
    if (this.isClosed) return;
    const nowMs = clock.steadyMs();
    const lateMs = nowMs - configuration.get("cluster-node-timeout");
    const keepsAlive = nowMs - this.keptAliveMs >= keepAliveMs;
    if (keepsAlive) this.keptAliveMs = nowMs;
    for (const socket of [...this.sockets]) {
      if ((socket.loginSinceMs ?? nowMs) < lateMs) socket.fail("no reply in time");
      else if (keepsAlive) socket.keepAlive();
    }
    for (const user of this.waiting) if (user.isClosed) this.waiting.delete(user);
    if (this.sockets.size + this.waiting.size > 0 || this.tunnel?.takeUse()) this.usedMs = nowMs;
    if (nowMs - this.usedMs > ownerTunnelIdleMs) this.close("not needed");
    else this.watchLater();
  }
}
