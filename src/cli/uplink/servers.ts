/** One end of an uplink: a server, or the nodes of a cluster and their slots. It finds them again after each failure. */
import { type Address, addressText, splitAddress } from "../../base/address.ts";
import { SLOT_COUNT } from "../../base/hash-slot.ts";
import type { Reply } from "../../resp/reply.ts";
import { Peer, type PeerOptions } from "./peer.ts";

const peersMax = 2000;
/** While nothing answers, the next known node is tried so often. */
const searchMs = 250;

export class Servers {
  /** Why no node answers. Undefined if one does, and until the first attempt has ended. */
  problem: string | undefined;
  /** Set if the user may not ask for the slots. Only redirections then tell of other nodes. */
  slotsRefusal: string | undefined;
  /** Those that the last answer about the slots has named, or the one server. */
  primaries: readonly Peer[];
  private readonly seed: Peer;
  private readonly peers = new Map<string, Peer>();
  /** By slot. Empty for a single server. */
  private owners: (Peer | undefined)[] = [];
  private isKnown = false;
  private isStale = true;
  private search: Promise<void> | undefined;

  /** `onNews` is called when a node can be used, or no longer. */
  constructor(
    address: Address,
    private readonly options: PeerOptions,
    private readonly onNews: () => void,
  ) {
    this.seed = this.peerAt(address);
    this.primaries = [this.seed];
  }

  get openPeers(): Peer[] {
    return [...this.peers.values()].filter((peer) => peer.connection !== undefined);
  }

  /** Returns the node for a slot, and begins to connect to it. Undefined until the slots are known. */
  peerFor(slot: number): Peer | undefined {
    if (!this.isKnown) return undefined;
    const peer =
      this.owners[slot] ?? (this.seed.connection ? this.seed : this.openPeers[0]) ?? this.seed;
    void peer.open();
    return peer;
  }

  /** Learns from an error of `peer`. */
  note(peer: Peer, { type, text }: Reply): void {
    if (type !== "error") return;
    // After a failover behind a name or a proxy, only a new connection leads to the primary.
    if (/^(?:READONLY|MASTERDOWN)/.test(text)) peer.drop(text);
    const [, slot, target] = /^MOVED (\d{1,5}) (\S*:\d{1,5})$/.exec(text) ?? [];
    if (target !== undefined && Number(slot) < SLOT_COUNT)
      this.owners[Number(slot)] = this.peerAt(splitAddress(target), peer);
    const hasMoved = target !== undefined || text.startsWith("CLUSTERDOWN");
    if (hasMoved && this.slotsRefusal === undefined) void this.refresh();
  }

  /** Asks for the slots. Resolves when a node has answered. */
  refresh(): Promise<void> {
    this.isStale = true;
    this.search ??= this.findSlots().then(() => {
      this.search = undefined;
      this.onNews();
    });
    return this.search;
  }

  private async findSlots(): Promise<void> {
    for (let turn = 0; this.isStale; turn++) {
      const [open] = this.openPeers;
      const peer = open ?? [...this.peers.values()][turn % this.peers.size]!;
      // A node that is slow to fail does not hold up the others.
      if (open === undefined)
        await Promise.race([peer.open() ?? Bun.sleep(searchMs), Bun.sleep(searchMs)]);
      const reply = await peer.connection?.call(["CLUSTER", "SLOTS"]);
      if (reply !== undefined) this.learnSlots(peer, reply);
    }
  }

  private learnSlots(asked: Peer, reply: Reply): void {
    this.slotsRefusal = reply.text.startsWith("NOPERM") ? reply.text : undefined;
    this.isKnown = true;
    this.isStale = false;
    this.owners = [];
    const [members, primaries] = [new Set([this.seed]), new Set<Peer>()];
    for (const { items } of reply.items) {
      const [first, last, ...nodes] = items;
      const peers = nodes.map(({ items: [host, port] }) =>
        this.peerAt({ host: host?.text ?? "", port: Number(port?.text) }, asked),
      );
      if (peers[0] === undefined) continue;
      primaries.add(peers[0]);
      for (const peer of peers) members.add(peer);
      this.owners.length = SLOT_COUNT;
      this.owners.fill(peers[0], Number(first?.text), Number(last?.text) + 1);
    }
    this.primaries = primaries.size === 0 ? [asked] : [...primaries];
    if (this.primaries.some(({ connection }) => connection)) this.problem = undefined;
    if (primaries.size === 0) return;
    for (const [name, peer] of this.peers) {
      if (primaries.has(peer)) void peer.open();
      else peer.close();
      if (!members.has(peer)) this.peers.delete(name);
    }
  }

  /** A node without a known host has that of the node that names it. */
  private peerAt({ host, port }: Address, asked?: Peer): Peer {
    const address = { host: /^\??$/.test(host) ? (asked?.address.host ?? host) : host, port };
    const known = this.peers.get(addressText(address));
    if (known !== undefined || this.peers.size >= peersMax) return known ?? this.seed;
    const peer: Peer = new Peer(address, this.options, () => this.onChange(peer));
    this.peers.set(addressText(address), peer);
    return peer;
  }

  private onChange(peer: Peer): void {
    // The first node may answer where the addresses that it names cannot be reached.
    const usable = this.slotsRefusal === undefined ? this.primaries : this.openPeers;
    if (usable.some(({ connection }) => connection)) this.problem = undefined;
    else if (peer.connection === undefined) this.problem = peer.problem;
    if (peer.connection === undefined) void this.refresh();
    this.onNews();
  }
}
