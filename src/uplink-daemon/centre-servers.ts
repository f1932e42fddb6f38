/**
 * Manages the uplink's connections to the centre. Each announced node must prove that it belongs to the centre's
 * cluster, and retries are spaced out to save traffic.
 */

import { type Cause, cause } from "../health/cause.ts";
import { remedy } from "../health/remedy.ts";
import { Backoff } from "../remote/backoff.ts";
import { parseClusterSlots } from "../remote/slot-map.ts";
import type { Reply } from "../resp/reply.ts";
import type { Connection } from "./connection.ts";
import type { End } from "./options.ts";
import { longPauseFactor, type Peer, type PeerEvent, type PeerStep } from "./peer.ts";
import { leadsToSite } from "./same-server.ts";
import { isForbidden, isTemporary, Servers, searchMs } from "./servers.ts";
import type { SiteServers } from "./site-servers.ts";

/**
 * Caps `pauseFactorOf`. This limits how long it takes to find a large cluster again if the node named in the centre's
 * URL never comes back.
 */
const pauseFactorMax = 12;

const addressRemedies = [remedy("announce-centre-ip"), remedy("announce-centre-name")];

export class CentreServers extends Servers {
  /**
   * The node IDs in the last CLUSTER SLOTS reply, which came from the node named in the URL or from a node that passed
   * `checkServer`.
   */
  private nodeIds = new Set<string>();
  private lastSlots: Reply | undefined;
  /**
   * The pause between CLUSTER SLOTS requests. It grows while errors keep triggering requests whose replies show no
   * change.
   */
  private readonly surveyPause = new Backoff();

  constructor(
    options: End,
    private readonly site: SiteServers,
    onNews: () => void,
  ) {
    super(options, onNews);
  }

  async checkAddress(peer: Peer): Promise<Cause | undefined> {
    if (peer === this.seed) return undefined;
    const isOwn = await leadsToSite(peer.address, await this.site.addresses(), this.seed.address);
    return isOwn
      ? cause("centre-announces-site", { subject: peer.name }, ...addressRemedies)
      : undefined;
  }

  async checkServer(
    peer: Peer,
    connection: Connection,
    isLoggedIn: boolean,
  ): Promise<Cause | undefined> {
    if (peer === this.seed || !isLoggedIn) return undefined;
    const reply = await connection.call(["CLUSTER", "SLOTS"]);
    if (reply === undefined || nodeIdsIn(reply).some((id) => this.nodeIds.has(id)))
      return undefined;
    // If the user may not run CLUSTER SLOTS, the node IDs cannot be compared. The only evidence of membership is then
    // that this node accepts the same login and applies the same restriction.
    if (isForbidden(reply) && this.slotsRefusal !== undefined) return undefined;
    if (isForbidden(reply)) return this.causeOf(peer, reply.text, "login");
    if (isTemporary(reply)) return this.causeOf(peer, reply.text, "connection");
    // The centre may have been rebuilt with new node IDs. Only the node named in the URL can confirm that, so connect
    // to it.
    void this.seed.open();
    return cause("centre-announces-stranger", { subject: peer.name }, ...addressRemedies);
  }

  causeOf(peer: Peer, error: string, step: PeerStep): Cause {
    const facts = { subject: peer.name, error };
    // Only an announced address that has never worked is likely to be wrong.
    if (peer === this.seed || peer.hasOpened)
      return cause(step === "login" ? "centre-login" : "centre-unreachable", facts);
    if (step === "connection") return cause("centre-unreachable", facts, ...addressRemedies);
    return cause("centre-login", facts, remedy("create-centre-user"), ...addressRemedies);
  }

  /**
   * Returns the factor for an announced node's longest retry pause. It is the number of failing nodes, up to
   * `pauseFactorMax`, so that all of them together are retried about as often as a single server would be.
   */
  pauseFactorOf(peer: Peer): number {
    if (peer === this.seed) return 1;
    const tried = this.openPeers.length > 0 ? this.primaries : this.peers;
    const others = tried.filter((each) => each !== peer && each !== this.seed && each.trouble);
    return Math.min(1 + others.length, pauseFactorMax);
  }

  override onEvent(peer: Peer, event: PeerEvent): void {
    // The network link works again, so the other nodes can be retried without waiting for their pauses to end.
    if (event === "recovered" && this.openPeers.length === 1) this.skipPauses();
    super.onEvent(peer, event);
  }

  protected async survey(peer: Peer): Promise<boolean> {
    const { leftMs } = this.surveyPause;
    if (leftMs > 0) {
      await Bun.sleep(Math.min(leftMs, searchMs));
      return false;
    }
    const reply = await peer.connection?.call(["CLUSTER", "SLOTS"]);
    if (reply === undefined) return false;
    const pauseMsMax = longPauseFactor * this.options.pauseMsMax;
    const isUsable = !this.isKnown || !isTemporary(reply);
    const hasChanged = isUsable && !Bun.deepEquals(reply, this.lastSlots);
    if (hasChanged || -leftMs > pauseMsMax) this.surveyPause.reset();
    this.surveyPause.begin(pauseMsMax);
    if (!isUsable) return true;
    const ids = nodeIdsIn(reply);
    if (ids.some((id) => !this.nodeIds.has(id))) this.skipPauses();
    this.nodeIds = new Set(ids);
    this.lastSlots = reply;
    this.learnSlots(peer, reply);
    return true;
  }

  private skipPauses(): void {
    for (const peer of this.peers) peer.skipPause();
  }
}

/**
 * Returns the node IDs in a CLUSTER SLOTS reply. Some proxies omit the IDs, in which case the addresses are used
 * instead.
 */
function nodeIdsIn(slots: Reply): string[] {
  return parseClusterSlots(slots)
    .flatMap(({ nodes }) => nodes)
    .map(({ host, port, id }) => id || `${host}:${port}`);
}
