/** Manages the connections over which this node forwards commands to the nodes that own their keys. */
import {
  forwardedOrphanBytesMax,
  linkKeepAliveMs,
  sharedLinkIdleMs,
  sharedLinksMax,
} from "../../base/limits.ts";
import type { Protocol } from "../../base/redis/reply.ts";
import type { BareNode } from "../../node/bare-node.ts";
import { forwarderPrefix, scriptErrorMarkField } from "../../node/clients/plain-client.ts";
import type { Connect } from "../../resp/link.ts";
import { connectLocally } from "./local-socket.ts";
import { greetingOf, type Identity, reloginOf } from "./login.ts";
import { type Dial, OwnerLink, type OwnerSocket } from "./owner-link.ts";
import type { Shards } from "./shards.ts";
import { SharedLink, type Sharing } from "./shared-link.ts";

/** The connection state that affects how commands run. Clients with the same profile can share a link. */
export interface Profile extends Identity {
  readonly protocol: Protocol;
  readonly database: number;
  readonly noTouch: boolean;
}

/** The links shared by all clients that have the same profile. */
export class SharedLinkPool {
  /** Number of clients that use this set of links. */
  users = 0;
  /** The links to each owner, keyed by node ID. New commands go to the first link in the list. */
  readonly links = new Map<string, OwnerLink[]>();

  constructor(readonly profile: Profile) {}
}

/**
 * All forwarding links of this node. Closes links to nodes that have stopped responding, and shared links that have
 * been idle for too long.
 */
export class Links {
  private readonly pools = new Map<string, SharedLinkPool>();
  /** The time since which each link has been idle. Undefined for a dedicated link, which its client closes. */
  private readonly idleSinceMs = new Map<OwnerLink, number | undefined>();
  /** For each owner's node ID, a link that is used only to verify logins. */
  private readonly checkers = new Map<string, OwnerLink>();
  private keptAliveMs = 0;

  constructor(
    private readonly node: BareNode,
    private readonly shards: Shards,
    private readonly connect: Connect<OwnerSocket>,
  ) {}

  get count(): number {
    return this.idleSinceMs.size;
  }

  get nowMs(): number {
    return this.node.clock.monotonicMs();
  }

  /**
   * Returns the set of shared links for a profile, creating it if necessary. The caller must increment `users` before
   * the next cron run, which discards unused sets.
   */
  poolOf(profile: Profile): SharedLinkPool {
    const { user, password, protocol, database, noTouch } = profile;
    const key = JSON.stringify([user, password ?? 0, protocol, database, noTouch]);
    const pool = this.pools.get(key) ?? new SharedLinkPool(profile);
    this.pools.set(key, pool);
    return pool;
  }

  /** Returns a shared link to the node, opening one if necessary. Returns undefined if the node cannot be reached. */
  shared(pool: SharedLinkPool, id: string): OwnerLink | undefined {
    const links = pool.links.get(id);
    const current = links?.[0];
    if (current !== undefined && current.loss === undefined && current.waiters === 0)
      return current;
    // WAIT blocks its link and waits for all writes sent over it, so other commands switch to another link.
    const alive = links?.filter(({ loss }) => loss === undefined) ?? [];
    const isFull = alive.length >= sharedLinksMax;
    const link =
      alive.find(({ waiters }) => waiters === 0) ??
      (isFull ? alive[0] : this.openShared(pool.profile, id));
    if (link === undefined || link === current) return link;
    pool.links.set(id, [link, ...alive.filter((each) => each !== link)]);
    if (current !== undefined) this.shards.version++;
    return link;
  }

  /** Opens a link for one client. Returns undefined if the owner cannot be reached. */
  open(profile: Profile, id: string, idleSinceMs?: number): OwnerLink | undefined {
    const dial = this.dialOf(profile, id);
    return (
      dial && this.add(new OwnerLink(this.node, id, this.greeting(profile, id), dial), idleSinceMs)
    );
  }

  private openShared(profile: Profile, id: string): OwnerLink | undefined {
    const { node, shards } = this;
    const { clock } = node;
    const dial = this.dialOf(profile, id);
    if (dial === undefined) return undefined;
    const sharing: Sharing = {
      clock,
      login:
        id === shards.queries.myId
          ? undefined
          : () => ({ commands: reloginOf(node, profile), link: this.checker(id, dial) }),
      openBypass: () => this.open(profile, id, clock.steadyMs()),
      onStrategyChanged: () => shards.version++,
    };
    return this.add(
      new SharedLink(sharing, node, id, this.greeting(profile, id), dial),
      clock.steadyMs(),
    );
  }

  private checker(id: string, dial: Dial): OwnerLink {
    const known = this.checkers.get(id);
    if (known !== undefined && known.loss === undefined) return known;
    const link = new OwnerLink(this.node, id, [], dial);
    this.checkers.set(id, link);
    return this.add(link, this.node.clock.steadyMs());
  }

  private add(link: OwnerLink, idleSinceMs: number | undefined): OwnerLink {
    this.idleSinceMs.set(link, idleSinceMs);
    return link;
  }

  private dialOf({ user }: Profile, id: string): Dial | undefined {
    const { node, shards } = this;
    if (id === shards.queries.myId)
      return (events, room) => connectLocally(node, user, events, room);
    const address = shards.addressOf(id);
    if (address === undefined || shards.isSilent(id)) return undefined;
    return (events) => this.connect(address.host, address.port, events);
  }

  private greeting(profile: Profile, id: string): string[][] {
    const { myId } = this.shards.queries;
    const greeting = id === myId ? [] : greetingOf(this.node, profile);
    greeting.push([
      "HELLO",
      String(profile.protocol),
      "SETNAME",
      scriptErrorMarkField,
      "SETNAME",
      forwarderPrefix + myId,
    ]);
    if (profile.database !== 0) greeting.push(["SELECT", String(profile.database)]);
    if (profile.noTouch) greeting.push(["CLIENT", "NO-TOUCH", "ON"]);
    return greeting;
  }

  closeSilent(): void {
    for (const link of this.idleSinceMs.keys())
      if (this.shards.isSilent(link.ownerId)) link.close("the node does not answer");
  }

  cron(nowMs: number): void {
    const { shards, idleSinceMs } = this;
    const timeoutMs = this.node.configuration.get("timeout") * 1000 || Number.POSITIVE_INFINITY;
    const keepsAlive = nowMs - this.keptAliveMs > Math.min(timeoutMs / 3, linkKeepAliveMs);
    if (keepsAlive) this.keptAliveMs = nowMs;
    for (const [link, sinceMs] of idleSinceMs) {
      if (link instanceof SharedLink) link.cron();
      link.recallAbandoned();
      const ageMs = nowMs - link.openedMs;
      if (ageMs > shards.nodeTimeoutMs && !link.isReady) link.close("no reply in time");
      else if (link.orphanBytes() > forwardedOrphanBytesMax)
        link.close("too many commands are waiting for replies");
      else if (sinceMs !== undefined) {
        if (link.wasUsed || !link.isIdle || link.writers > 0) idleSinceMs.set(link, nowMs);
        else if (nowMs - sinceMs > sharedLinkIdleMs) link.close("not needed");
        link.wasUsed = false;
      }
      if (link.loss !== undefined) idleSinceMs.delete(link);
      else if (keepsAlive) link.keepAlive();
    }
    for (const [id, { loss }] of this.checkers) if (loss !== undefined) this.checkers.delete(id);
    for (const [key, pool] of this.pools) {
      for (const [id, links] of pool.links)
        if (links.every(({ loss }) => loss !== undefined)) pool.links.delete(id);
      if (pool.users === 0 && pool.links.size === 0) this.pools.delete(key);
    }
  }
}
