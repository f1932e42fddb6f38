/**
 * Manages the uplink's connections to the site. If the site is a primary with replicas, as under Sentinel, the uplink
 * follows the primary across failovers.
 */

import type { Address } from "../base/net/address.ts";
import { type Cause, cause } from "../health/cause.ts";
import { remedy } from "../health/remedy.ts";
import { poll } from "../remote/poll.ts";
import type { Connection } from "./connection.ts";
import type { End } from "./options.ts";
import type { Peer, PeerEvent, PeerStep } from "./peer.ts";
import { askHello, askRole, type Role } from "./role.ts";
import { asSeenFromHere } from "./same-server.ts";
import { isForbidden, isTemporary, Servers, searchMs } from "./servers.ts";

/** The longest chain of replicas that is followed to its primary. */
const hopsMax = 8;
/**
 * How long a node is remembered after it was last listed. A replica disappears from its primary's list when it is
 * promoted, and must still be found then.
 */
const rememberMs = 600_000;

export class SiteServers extends Servers {
  /** The time when each node was last reported as a primary or a replica. */
  private readonly namedMs = new WeakMap<Peer, number>();
  /**
   * The connections on which the server refused to tell its role. They are not asked again, because the server records
   * each refusal as a security event.
   */
  private readonly refusing = new WeakSet<Connection>();
  /** Set while the server is a replica and our user lacks the permission to ask for its primary. */
  private missingRight: Cause | undefined;

  constructor(options: End) {
    super(options, () => undefined);
  }

  override get problem(): Cause | undefined {
    return this.missingRight ?? super.problem;
  }

  /**
   * Returns the addresses of all known nodes. If the first search is under way, it waits for that, up to the timeout.
   */
  async addresses(): Promise<Address[]> {
    const isSettled = async (): Promise<boolean> =>
      this.isKnown || this.search === undefined || this.problem !== undefined;
    await poll(isSettled, this.options.timeoutMs);
    return this.peers.map(({ address }) => address);
  }

  async checkServer(peer: Peer, connection: Connection): Promise<Cause | undefined> {
    if ((await askHello(connection, "mode")) !== "sentinel") return undefined;
    return cause("source-is-sentinel", { subject: peer.name }, remedy("name-data-node"));
  }

  causeOf(peer: Peer, error: string, step: PeerStep): Cause {
    return cause(step === "login" ? "site-login" : "site-unreadable", {
      subject: peer.name,
      error,
    });
  }

  override onEvent(peer: Peer, event: PeerEvent): void {
    super.onEvent(peer, event);
    // Sentinel closes the connections of a server whose role it changes.
    if (event === "lost") void this.refresh();
  }

  protected override leaveReplica(peer: Peer, error: string): void {
    if (peer.connection !== undefined && this.refusing.has(peer.connection))
      this.missingRight = cause("source-is-replica", { subject: peer.name }, remedy("grant-role"));
    super.leaveReplica(peer, error);
  }

  protected async survey(peer: Peer): Promise<boolean> {
    const reply = await peer.connection?.call(["CLUSTER", "SLOTS"]);
    if (reply === undefined) return false;
    if (this.isKnown && isTemporary(reply)) return true;
    if (reply.type === "error" && !isForbidden(reply)) await this.followPrimary();
    else this.learnSlots(peer, reply);
    return true;
  }

  private async followPrimary(): Promise<void> {
    const primary = await this.findPrimary();
    this.primaries = [primary];
    this.slots.clear();
    this.slotsRefusal = undefined;
    this.isKnown = true;
    const { connection } = primary;
    // The primary is not directly reachable. If the seed address is a proxy or a DNS name that follows the primary,
    // reconnecting to it may reach the primary.
    if (connection === undefined && primary !== this.seed) this.seed.close();
    if (connection === undefined) return;
    for (const peer of this.peers) {
      if (peer === primary || peer === this.seed) continue;
      const namedMs = this.namedMs.get(peer) ?? -Infinity;
      if (performance.now() > namedMs + rememberMs) this.forget(peer);
      else peer.close();
    }
    if (this.missingRight === undefined) return;
    const role = await askHello(connection, "role");
    if (role !== "replica" && connection.loss === undefined) this.missingRight = undefined;
  }

  /**
   * Finds the current primary, trusting the seed node's answer first. If the seed does not answer, the last known
   * primary is asked, and then the other remembered nodes.
   */
  private async findPrimary(): Promise<Peer> {
    const fromSeed = await this.climb(this.seed);
    if (fromSeed.peer !== this.seed || fromSeed.role !== undefined) return fromSeed.peer;
    for (const start of new Set([...this.primaries, ...this.peers])) {
      if (start === this.seed) continue;
      const { peer, role } = await this.climb(start);
      if (role?.kind === "primary") return peer;
    }
    return this.primaries[0]!;
  }

  /** Follows the replication chain from `peer` towards its primary, and returns the last node reached and its role. */
  private async climb(peer: Peer, hops = 0): Promise<{ peer: Peer; role: Role | undefined }> {
    const role = await this.roleOf(peer);
    if (role?.kind === "replica" && hops < hopsMax)
      return this.climb(this.remember(role.primary, peer), hops + 1);
    if (role?.kind === "primary") {
      // Backup tools appear as replicas with port 0.
      for (const node of [peer.address, ...role.replicas])
        if (node.port > 0) this.remember(node, peer);
    }
    return { peer, role };
  }

  private async roleOf(peer: Peer): Promise<Role | undefined> {
    // A node that has failed before must not hold up every search for a whole timeout.
    await (peer.trouble ? Promise.race([peer.open(), Bun.sleep(searchMs)]) : peer.open());
    const { connection } = peer;
    if (connection === undefined) return undefined;
    if (this.refusing.has(connection) && this.missingRight === undefined)
      return { kind: "refused" };
    const role = await askRole(connection);
    if (role?.kind === "refused") this.refusing.add(connection);
    else this.refusing.delete(connection);
    return role;
  }

  private remember(address: Address, namedBy: Peer): Peer {
    const peer = this.peerAt(asSeenFromHere(address, namedBy.address));
    this.namedMs.set(peer, performance.now());
    return peer;
  }
}
