/**
 * Tracks the servers at one end of an uplink, either a single server or the nodes and slots of a cluster, and
 * rediscovers them after each failure. The subclasses `SiteServers` and `CentreServers` add what is specific to each
 * end.
 */

import { type Address, addressText } from "../base/net/address.ts";
import { keyHashSlot } from "../base/redis/hash-slot.ts";
import { type Cause, causeWithAdvice } from "../health/cause.ts";
import { poll } from "../remote/poll.ts";
import { completeAddress, parseClusterSlots, parseRedirect, SlotMap } from "../remote/slot-map.ts";
import type { Reply } from "../resp/reply.ts";
import type { Command } from "../uplink/source.ts";
import type { End } from "./options.ts";
import { Peer, type PeerEvent, type PeerOwner, type PeerStep } from "./peer.ts";

const peersMax = 2000;
/** While no node answers, the next known node is tried after this delay. */
export const searchMs = 250;
const pollEveryMs = 20;

/** A command, or a function that sends one to a node. */
export type KeyRequest = Command | ((peer: Peer) => Promise<Reply | undefined>);

export abstract class Servers implements PeerOwner {
  /**
   * The server's error if the user may not run CLUSTER SLOTS. Other nodes are then discovered only through
   * redirections.
   */
  slotsRefusal: string | undefined;
  /** The primaries of a cluster, or the one server that is in use. */
  primaries: readonly Peer[];
  /** The node at the address that the user has given. */
  protected readonly seed: Peer;
  protected isKnown = false;
  protected search: Promise<void> | undefined;
  /** The owner of each slot. It is empty if the server is not a cluster. */
  protected readonly slots = new SlotMap<Peer>();
  private readonly byAddress = new Map<string, Peer>();
  private isClosed = false;

  /** `onNews` is called whenever a node becomes usable or unusable. */
  constructor(
    protected readonly options: End,
    private readonly onNews: () => void,
  ) {
    this.seed = this.peerAt(options.address);
    this.primaries = [this.seed];
  }

  /**
   * The reason why no primary is usable. Undefined if one is usable, or if the first connection attempts are still in
   * progress.
   */
  get problem(): Cause | undefined {
    const { usable } = this;
    if (usable.some((peer) => peer.isReached || (peer.isOpening && !peer.trouble)))
      return undefined;
    return usable.find(({ trouble }) => trouble)?.trouble;
  }

  /**
   * Whether the slots are known and at least one primary is either connected or disconnected on purpose (`isResting`).
   */
  get isReached(): boolean {
    return this.isKnown && this.usable.some((peer) => peer.isReached);
  }

  /** The last slot of each known range of a cluster. */
  get rangeEnds(): number[] {
    return this.slots.rangeEnds;
  }

  get openPeers(): Peer[] {
    return this.peers.filter((peer) => peer.connection !== undefined);
  }

  /** Returns the node for a slot, and begins to connect to it. Undefined until the slots are known. */
  peerFor(slot: number): Peer | undefined {
    if (!this.isKnown) return undefined;
    const peer =
      this.slots.ownerOf(slot) ?? this.usable.find((each) => each.isReached) ?? this.primaries[0]!;
    void peer.open();
    return peer;
  }

  /**
   * Inspects a reply from `peer`, and updates the topology if it is an error such as MOVED, READONLY or CLUSTERDOWN.
   */
  note(peer: Peer, reply: Reply): void {
    const { type, text } = reply;
    if (type !== "error") return;
    if (/^(?:READONLY|MASTERDOWN)/.test(text)) this.leaveReplica(peer, text);
    const redirect = parseRedirect(reply);
    if (redirect?.kind === "moved")
      this.slots.assign(redirect.slot, this.peerAt(completeAddress(redirect, peer.address)));
    const hasMoved = redirect?.kind === "moved" || text.startsWith("CLUSTERDOWN");
    if (hasMoved && this.slotsRefusal === undefined) void this.refresh();
  }

  /**
   * Reloads the slot map. Resolves when a node has answered, or at once if all primaries are disconnected on purpose
   * (`isResting`).
   */
  refresh(): Promise<void> {
    this.search ??= this.findSlots().then(() => {
      this.search = undefined;
      this.onNews();
    });
    return this.search;
  }

  /**
   * Waits for the first attempt to connect and load the slot map, which has its own timeout. Returns an error message
   * if the attempt failed.
   */
  async reach(): Promise<string | undefined> {
    let hasSlots = false;
    void this.refresh().then(() => {
      hasSlots = true;
    });
    await poll(async () => this.problem !== undefined || hasSlots, Infinity, pollEveryMs);
    return this.problem && causeWithAdvice(this.problem);
  }

  /** Sends a request to the node of a key, and follows one redirection. `reach` must have succeeded. */
  async callFor(
    key: string,
    request: KeyRequest,
  ): Promise<{ peer: Peer; reply: Reply | undefined }> {
    for (let redirections = 0; ; redirections++) {
      const peer = this.peerFor(keyHashSlot(key))!;
      peer.wake();
      await peer.open();
      const reply = await (typeof request === "function"
        ? request(peer)
        : peer.connection?.call(request));
      if (reply !== undefined) this.note(peer, reply);
      if (!reply || parseRedirect(reply)?.kind !== "moved" || redirections > 0)
        return { peer, reply };
    }
  }

  /** Closes all connections and stops searching for nodes. */
  close(): void {
    this.isClosed = true;
    for (const peer of this.peers) this.forget(peer);
  }

  abstract causeOf(peer: Peer, error: string, step: PeerStep): Cause;

  onEvent(peer: Peer, event: PeerEvent): void {
    // The node may have left the cluster while we were connecting.
    if (this.isClosed || this.byAddress.get(addressText(peer.address)) !== peer) peer.close();
    else if (event === "failed") void this.refresh();
    this.closeSpares();
    this.onNews();
  }

  /** All known nodes, starting with `seed`, the node whose address the user gave. */
  protected get peers(): Peer[] {
    return [...this.byAddress.values()];
  }

  /** Asks a connected peer for the current topology. Returns false if the request has to be repeated. */
  protected abstract survey(peer: Peer): Promise<boolean>;

  /**
   * Disconnects from a server that has turned out to be a replica. After a failover behind a DNS name or a proxy, only
   * a new connection reaches the new primary.
   */
  protected leaveReplica(peer: Peer, error: string): void {
    peer.drop(error);
  }

  /**
   * Updates the nodes and the slot map from a CLUSTER SLOTS reply. If the reply lists no slots, the seed node is
   * treated as a standalone server.
   */
  protected learnSlots(asked: Peer, reply: Reply): void {
    this.slotsRefusal = isForbidden(reply) ? reply.text : undefined;
    this.isKnown = true;
    this.slots.clear();
    const members = new Set([this.seed]);
    const primaries = new Set<Peer>();
    for (const range of parseClusterSlots(reply)) {
      const peers = range.nodes.map((node) => this.peerAt(completeAddress(node, asked.address)));
      if (peers[0] === undefined) continue;
      primaries.add(peers[0]);
      for (const peer of peers) members.add(peer);
      this.slots.assignRange(range, peers[0]);
    }
    this.primaries = primaries.size === 0 ? [this.seed] : [...primaries];
    for (const peer of this.primaries) void peer.open();
    if (primaries.size === 0) return;
    for (const peer of this.peers) if (!members.has(peer)) this.forget(peer);
    this.closeSpares();
  }

  protected peerAt({ host, port }: Address): Peer {
    const address = { host, port };
    const known = this.byAddress.get(addressText(address));
    if (known !== undefined || this.byAddress.size >= peersMax) return known ?? this.seed;
    const peer = new Peer(address, this.options, this);
    this.byAddress.set(addressText(address), peer);
    return peer;
  }

  protected forget(peer: Peer): void {
    peer.close();
    this.byAddress.delete(addressText(peer.address));
  }

  /**
   * The nodes that decide whether this end counts as reachable. Reaching the seed node is not enough, because the
   * primaries that it announces may still be unreachable.
   */
  private get usable(): readonly Peer[] {
    return this.slotsRefusal === undefined ? this.primaries : this.peers;
  }

  private async findSlots(): Promise<void> {
    for (let turn = 0; !this.isClosed; turn++) {
      if (this.isKnown && this.usable.every((peer) => peer.isResting)) return;
      const { peers } = this;
      const peer = this.openPeers[0] ?? peers[turn % peers.length]!;
      // Wait only briefly, so that a node whose connection attempt hangs does not delay trying the others.
      if (peer.connection === undefined)
        await Promise.race([peer.open() ?? Bun.sleep(searchMs), Bun.sleep(searchMs)]);
      if (peer.connection !== undefined && (await this.survey(peer))) return;
    }
  }

  /**
   * Closes the connections to nodes without slots. They stay open while any primary is unreachable, because each reload
   * of the slot map would otherwise cost a new handshake.
   */
  private closeSpares(): void {
    const { owners } = this.slots;
    if (owners.size === 0 || this.slotsRefusal !== undefined) return;
    if (!this.primaries.every((peer) => peer.isReached)) return;
    const needed = new Set([...this.primaries, ...owners]);
    for (const peer of this.peers) if (!needed.has(peer)) peer.close();
  }
}

export function isForbidden({ type, text }: Reply): boolean {
  return type === "error" && text.startsWith("NOPERM");
}

/** Whether the reply is a transient error, which says nothing about what kind of server sent it. */
export function isTemporary({ type, text }: Reply): boolean {
  return type === "error" && /^(?:LOADING|BUSY)/.test(text);
}
