import type { HttpPeer } from "../../base/http-peer.ts";
import { restIdleClientsMax, restWaitSecondsMax } from "../../base/limits.ts";
import type { Node } from "../../node/node.ts";
import { freePlaces } from "../socketless-link.ts";
import type { Caller } from "./admission.ts";
import type { Refusal } from "./refusal.ts";
import { Session } from "./session.ts";

/**
 * Keeps the clients of finished requests for the next ones. A client serves only the same caller on the same host again,
 * because another node learns both only when the client is opened.
 */
export class SessionPool {
  private readonly idle = new Map<Caller, Map<string, Session[]>>();
  private readonly busy = new Set<Session>();
  private idleCount = 0;
  private isSweepDue = false;

  constructor(private readonly node: Node) {}

  take(caller: Caller, peer: HttpPeer): Session | Refusal {
    let session = this.takeIdle(caller, peer);
    if (session === undefined) {
      session = new Session(this.node, peer);
      const refusal = session.open(caller);
      if (refusal !== undefined) return refusal;
    }
    session.peer = peer;
    session.seconds = 0;
    this.busy.add(session);
    this.sweepLater();
    return session;
  }

  private takeIdle(caller: Caller, { remoteIp }: HttpPeer): Session | undefined {
    const sessions = this.idle.get(caller)?.get(remoteIp);
    for (let session = sessions?.pop(); session !== undefined; session = sessions?.pop()) {
      this.idleCount--;
      if (!session.isClosed) return session;
    }
    return undefined;
  }

  release(session: Session, caller: Caller, isClean: boolean): void {
    this.busy.delete(session);
    // Idle clients must not take the places of others.
    const hasRoom = this.idleCount < Math.min(restIdleClientsMax, freePlaces(this.node) / 2 - 1);
    if (!isClean || session.isClosed || !hasRoom) {
      session.close();
      return;
    }
    const byHost = this.idle.get(caller) ?? new Map<string, Session[]>();
    const sessions = byHost.get(session.peer.remoteIp) ?? [];
    if (sessions.length === 0) this.idle.set(caller, byHost.set(session.peer.remoteIp, sessions));
    sessions.push(session);
    session.seconds = 0;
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
    for (const session of this.busy) if (++session.seconds > restWaitSecondsMax) session.giveUp();
    for (const [caller, byHost] of this.idle) {
      for (const [host, sessions] of byHost) {
        // The oldest are at the start.
        const oldCount = sessions.filter((session) => ++session.seconds > 1).length;
        for (const session of sessions.splice(0, oldCount)) session.close();
        this.idleCount -= oldCount;
        if (sessions.length === 0) byHost.delete(host);
      }
      if (byHost.size === 0) this.idle.delete(caller);
    }
    if (this.busy.size + this.idle.size > 0) this.sweepLater();
  }
}
