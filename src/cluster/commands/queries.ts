/** The data for the CLUSTER subcommands that only read state, in the order of Redis 7.0's replies. */

import { SLOT_COUNT } from "../../base/redis/hash-slot.ts";
import type { Cause } from "../../health/cause.ts";
import type { SiteFacts } from "../../resp/site-instructions.ts";
import {
  MESSAGE_TYPE_LABELS,
  MessageType,
  type MessageTypeName,
  NodeFlag,
} from "../bus/message.ts";
import type { ClusterContext } from "../context.ts";
import { deletionOf, termForMove } from "../durable/listed-slots.ts";
import { troubleOf } from "../durable/trouble.ts";
import type { AdminReply, LinkId, SlotState } from "../effects.ts";
import { refusesOwnFiles, refusesSync } from "../failover/bad-files.ts";
import { failReportCount } from "../failover/failure.ts";
import { isHandingOver } from "../failover/hand-over.ts";
import { currentReplicas, missesWrites, offsetDue } from "../failover/lag.ts";
import { hasLostMajority } from "../failover/lease.ts";
import { canFailOver, isReachable as isHeard, reachableVoters } from "../failover/voters.ts";
import { nodeLine } from "../file/node-line.ts";
import type { ClusterConfig } from "../file/nodes-conf.ts";
import { toConfig, toRecord } from "../file/saved-state.ts";
import { unansweredIds } from "../membership/unanswered.ts";
import { slotState } from "../slots/claims.ts";
import { emptySlots, hasSlot, slotRanges, withoutSlots } from "../slots/slot-bitmap.ts";
import type { ClusterNode } from "../state.ts";

/**
 * Where a client connects from. An "internal" client is in the nodes' own network, so it is shown the addresses that
 * nodes use among themselves instead of those announced for clients.
 */
export type Origin = "internal" | "ipv4" | "ipv6";

/** The address for a redirection: `MOVED slot host:port`. `host` may be "" (unknown-endpoint) or "?". */
export interface Endpoint {
  readonly host: string;
  readonly port: number;
}

/** One node in CLUSTER SLOTS: endpoint (null: RESP null), port, ID, then a map with its other names. */
export interface SlotsNode {
  readonly endpoint: string | null;
  readonly port: number;
  readonly id: string;
  readonly metadata: readonly (readonly [name: string, value: string])[];
}

export interface SlotsRange {
  readonly start: number;
  readonly end: number;
  /** The primary first, then its replicas that have data. */
  readonly nodes: readonly SlotsNode[];
}

/** One node in CLUSTER SHARDS: a map whose numbers are integers and whose texts are bulk strings. */
export type ShardNode = readonly (readonly [name: string, value: string | number])[];

export interface Shard {
  /** Pairs of the first and the last slot of each range. */
  readonly slots: readonly number[];
  readonly nodes: readonly ShardNode[];
}

/**
 * One link in CLUSTER LINKS. The reply's map has direction, node, create-time, events, send-buffer-allocated and
 * send-buffer-used. The shell adds the last three by linkId.
 */
export interface LinkDescription {
  readonly linkId: LinkId;
  readonly direction: "to" | "from";
  readonly nodeId: string;
  readonly createdMs: number;
}

const messageTypes = Object.keys(MessageType) as MessageTypeName[];

/**
 * In these methods, `plainClient` means that the client does not use TLS: in a TLS cluster it is shown plain ports.
 */
export class ClusterQueries {
  constructor(private readonly context: ClusterContext) {}

  get myId(): string {
    return this.context.myself.id;
  }

  /** The reply to CLUSTER MYSHARDID. The ID stays the same when a replica takes over. */
  get shardId(): string {
    const { myself, state } = this.context;
    return state.shardId || myself.id;
  }

  get state(): "ok" | "fail" {
    return this.context.state.state;
  }

  /** The node ID of the primary that we replicate. Null: we are a primary, or our primary is unknown. */
  get primaryId(): string | null {
    return this.context.myself.primary?.id ?? null;
  }

  get isPrimary(): boolean {
    return this.context.myself.isPrimary;
  }

  get currentEpoch(): number {
    return this.context.state.currentEpoch;
  }

  get ownSlotCount(): number {
    return this.context.myself.slotCount;
  }

  get busPort(): number {
    return this.context.options.busPort;
  }

  get missesWrites(): boolean {
    return missesWrites(this.context);
  }

  /** Unlike `missesWrites`, this stays true when the primary of a lagging replica falls silent. */
  get isLagging(): boolean {
    const { myself, facts } = this.context;
    return myself.primary !== null && facts.offset < offsetDue(myself.primary);
  }

  get reachesMajority(): boolean {
    return reachableVoters(this.context).length >= this.context.electorate.quorum;
  }

  /** Returns true if that node has sent a message since our start, and is not suspected. */
  reaches(nodeId: string): boolean {
    const node = this.context.state.find(nodeId);
    return node !== null && isHeard(this.context.state, node);
  }

  get siteFacts(): SiteFacts {
    const { electorate, myself } = this.context;
    const currentIds = currentReplicas(this.context).map(({ id }) => id);
    return {
      hasVote: electorate.hasVote(myself),
      voterCount: electorate.voterCount,
      keepsVoters: this.context.state.keepsBoxVoters,
      currentIds,
      unansweredIds: unansweredIds(this.context),
      forcedCount: this.context.forcedCount || undefined,
    };
  }

  /**
   * A fingerprint for detecting changes. It changes when the flags of any known node change, or when our outbound link
   * to a node appears or disappears.
   */
  get peerStates(): string {
    return this.context.state.nodeList.map(({ flags, link }) => (link ? flags : ~flags)).join();
  }

  /** True if the cluster is down for this node, or a primary with slots does not answer it. */
  get seesOutage(): boolean {
    const { state, nodeList } = this.context.state;
    const isLost = (node: ClusterNode): boolean => node.isFailed || node.isSuspected;
    return state === "fail" || nodeList.some((node) => node.slotCount > 0 && isLost(node));
  }

  get hasLostMajority(): boolean {
    return hasLostMajority(this.context);
  }

  get termForMove(): number | undefined {
    return termForMove(this.context.state);
  }

  deletionOf(slot: number): ReturnType<typeof deletionOf> {
    return deletionOf(this.context.state, slot);
  }

  /** The members of this node's durable shard. There are none after LOSE-DATA, and in a shard that is vacant. */
  get durableMemberIds(): readonly string[] {
    const { state } = this.context;
    if (state.durable === null) return [];
    const { core, shards } = state.durable;
    return core.acceptsLoss || shards.isVacant(state, core) ? [] : core.memberIds;
  }

  get durableTrouble(): Cause | undefined {
    return troubleOf(this.context.state);
  }

  /**
   * True if this node started with an outdated nodes.conf, so that other nodes had to tell it its own slots and epoch.
   */
  get hadOldFile(): boolean {
    return this.context.handOver.hasOldFile || this.context.state.wasSetBack;
  }

  /** True if this node had slots when it started, and has served no client since. */
  get isReturning(): boolean {
    return this.context.handOver.isPossible;
  }

  /** True while this primary waits to be replaced by a replica that has writes which the primary has lost. */
  get isHandingOver(): boolean {
    return isHandingOver(this.context);
  }

  /** What is wrong with the files from which this node has its data. */
  get fileDamage(): string | undefined {
    return this.context.handOver.damage;
  }

  /** True while this primary serves nobody because of its files. */
  get refusesOwnFiles(): boolean {
    return refusesOwnFiles(this.context);
  }

  refusesSync(replid?: string): boolean {
    return refusesSync(this.context, replid);
  }

  /** True on a replica that takes over by CLUSTER FAILOVER, until it has all data of the paused primary. */
  get isCatchingUp(): boolean {
    const { manual, myself } = this.context;
    return myself.isReplica && manual.primaryOffset !== -1 && !manual.canStart;
  }

  /** The slots that this node claims, or null while it is a replica. Callers must not write to the bitmap. */
  get claim(): { readonly configEpoch: number; readonly slots: Uint8Array } | null {
    const { myself } = this.context;
    return myself.isPrimary ? { configEpoch: myself.configEpoch, slots: myself.slots } : null;
  }

  /** Returns everything that nodes.conf contains. */
  config(): ClusterConfig {
    return toConfig(this.context);
  }

  /** The number of connections with other nodes as Redis counts them: two for each known node. */
  get connectionCount(): number {
    return (this.context.state.nodes.size - 1) * 2;
  }

  /** The number of our replicas that have not failed. */
  get workingReplicaCount(): number {
    return this.context.myself.workingReplicaCount;
  }

  /** The number of our replicas, including failed ones. */
  get replicaCount(): number {
    return this.context.myself.replicas.length;
  }

  /** Returns where to connect to our replicas that have not failed. */
  workingReplicas(): { readonly host: string; readonly port: number }[] {
    return this.context.myself.replicas
      .filter((replica) => !replica.is(NodeFlag.fail | NodeFlag.noAddress))
      .map(({ ip, port }) => ({ host: ip, port }));
  }

  /** The number of primaries with slots. */
  get size(): number {
    return this.context.state.size;
  }

  /** True while a slot is being migrated or imported by CLUSTER SETSLOT. */
  get hasOpenSlots(): boolean {
    const { migratingTo, importingFrom } = this.context.state;
    return migratingTo.size + importingFrom.size > 0;
  }

  slot(slot: number): SlotState {
    return slotState(this.context, slot);
  }

  /** Returns the slots from `first` to `last` that this node or its primary owns. */
  slotsOfShard(first: number, last: number): number[] {
    const { owners, myself } = this.context.state;
    const slots: number[] = [];
    for (let slot = first; slot <= last; slot++) {
      const owner = owners[slot];
      if (owner !== null && (owner === myself || owner === myself.primary)) slots.push(slot);
    }
    return slots;
  }

  /** Returns the ID of the slot's owner; null if it has none. */
  ownerOf(slot: number): string | null {
    return this.context.state.owners[slot]?.id ?? null;
  }

  /** Grows whenever a result of `ownerOf` may have changed. */
  get ownersVersion(): number {
    return this.context.state.ownersVersion;
  }

  /** Returns a copy of each owner's slot bitmap, keyed by node ID. Unassigned slots are under the key "". */
  slotsByOwner(): Map<string, Uint8Array> {
    const owners = this.context.state.nodeList.filter(({ slotCount }) => slotCount > 0);
    const found = new Map<string, Uint8Array>(owners.map(({ id, slots }) => [id, slots.slice()]));
    if (owners.reduce((sum, { slotCount }) => sum + slotCount, 0) === SLOT_COUNT) return found;
    const all = emptySlots().fill(0xff);
    return found.set("", [...found.values()].reduce(withoutSlots, all));
  }

  /** Returns the client address and the state of the node with this ID, or null if it is unknown. */
  node(nodeId: string): {
    readonly host: string;
    readonly port: number;
    readonly isPrimary: boolean;
    readonly primaryId: string | null;
    /** False if the node has failed, or has not reported a replication offset yet. */
    readonly hasData: boolean;
    readonly isFailed: boolean;
    readonly isSuspected: boolean;
    readonly slotCount: number;
    /** When the last bus message from that node arrived. */
    readonly dataReceivedMs: number;
    /** When the ping was sent that the node has not answered yet; 0 if there is none. */
    readonly pingSentMs: number;
  } | null {
    const node = this.context.state.find(nodeId);
    return (
      node && {
        host: node.ip,
        port: node.port,
        isPrimary: !node.isReplica,
        primaryId: node.primary?.id ?? null,
        hasData: this.hasData(node),
        isFailed: node.isFailed,
        isSuspected: node.isSuspected,
        slotCount: node.slotCount,
        dataReceivedMs: node.dataReceivedMs,
        pingSentMs: node.pingSentMs,
      }
    );
  }

  /** Returns the IDs of our shard's primary and of all its replicas. */
  shardNodeIds(): string[] {
    const { myself } = this.context;
    const primary = myself.primary ?? myself;
    return [primary, ...primary.replicas].map(({ id }) => id);
  }

  /** Returns the IDs of all nodes that can hold data, which excludes witnesses and nodes in handshake. */
  dataNodeIds(): string[] {
    const unfit = NodeFlag.witness | NodeFlag.handshake;
    return [...this.context.state.nodes.values()].filter((it) => !it.is(unfit)).map(({ id }) => id);
  }

  /** Returns the IDs of the nodes that match an address from another node's MOVED or ASK reply. */
  nodesAt({ host, port }: Endpoint): string[] {
    const isUnknown = host === "" || host === "?";
    const hasHost = (node: ClusterNode): boolean =>
      [node.ip, node.hostname, shownIp(node, "ipv4"), shownIp(node, "ipv6")].includes(host);
    return [...this.context.state.nodes.values()]
      .filter((it) => [it.port, it.plainPort, it.clientPort, it.clientTlsPort].includes(port))
      .filter((it) => isUnknown || hasHost(it))
      .map(({ id }) => id);
  }

  /**
   * Returns true once every replica of this primary, except failed ones, agrees with it on whether it owns the slot.
   */
  replicasKnowOwner(slot: number): boolean {
    const { myself } = this.context;
    const isMine = hasSlot(myself.slots, slot);
    return myself.replicas.every(({ isFailed, shownSlots }) => {
      return isFailed || (shownSlots !== null && hasSlot(shownSlots, slot) === isMine);
    });
  }

  /** Returns the replicas that may replace this primary before it stops, the one with the most data first. */
  successors(): { readonly host: string; readonly port: number }[] {
    const { myself } = this.context;
    const unfit = NodeFlag.noFailover | NodeFlag.fail | NodeFlag.pfail | NodeFlag.noAddress;
    if (!myself.isPrimary || myself.slotCount === 0) return [];
    return myself.replicas
      .filter((replica) => !replica.is(unfit))
      .sort((left, right) => right.replicationOffset - left.replicationOffset)
      .map(({ ip, port }) => ({ host: ip, port }));
  }

  /** Returns the text of CLUSTER INFO, with CR LF after each line; in RESP3 it is a verbatim string. */
  info(): string {
    const { state, myself, stats } = this.context;
    const counts = { ok: 0, pfail: 0, fail: 0 };
    for (const { slotCount, isFailed, isSuspected } of state.nodes.values()) {
      if (isFailed) counts.fail += slotCount;
      else if (isSuspected) counts.pfail += slotCount;
      else counts.ok += slotCount;
    }
    const shown = myself.isReplica ? (myself.primary ?? myself) : myself;
    const lines: [string, string | number][] = [
      ["cluster_state", state.state],
      ["cluster_slots_assigned", counts.ok + counts.pfail + counts.fail],
      ["cluster_slots_ok", counts.ok],
      ["cluster_slots_pfail", counts.pfail],
      ["cluster_slots_fail", counts.fail],
      ["cluster_known_nodes", state.nodes.size],
      ["cluster_size", state.size],
      ["cluster_current_epoch", state.currentEpoch],
      ["cluster_my_epoch", shown.configEpoch],
    ];
    for (const direction of ["sent", "received"] as const) {
      let total = 0;
      for (const type of messageTypes) {
        const count = stats[direction][type];
        total += count;
        const name = `cluster_stats_messages_${MESSAGE_TYPE_LABELS[type]}_${direction}`;
        if (count > 0) lines.push([name, count]);
      }
      lines.push([`cluster_stats_messages_${direction}`, total]);
    }
    lines.push(["total_cluster_links_buffer_limit_exceeded", stats.sendBuffersExceeded]);
    const isAsked =
      this.context.electorate.votersCompete ||
      state.nodeList.some((node) => node.stance === "asks");
    if (state.size === 1 && isAsked) {
      lines.push(
        ["cluster_replicas_vote", Number(this.context.electorate.replicasVote)],
        ["cluster_voters", this.context.electorate.voterCount],
        ["cluster_voters_reachable", reachableVoters(this.context).length],
        ["cluster_automatic_failover", Number(canFailOver(this.context))],
      );
    }
    const witnesses = state.nodeList.filter((node) => node.is(NodeFlag.witness));
    if (witnesses.length > 0)
      lines.push(["cluster_witnesses", witnesses.map(({ id }) => id).join()]);
    return lines.map(([name, value]) => `${name}:${value}\r\n`).join("");
  }

  /** Returns the text of CLUSTER NODES, with LF after each line; in RESP3 it is a verbatim string. */
  nodes(plainClient: boolean, origin: Origin = "ipv4"): string {
    let text = "";
    for (const node of this.context.state.nodes.values()) {
      text += `${this.line(node, plainClient, origin)}\n`;
    }
    return text;
  }

  /** CLUSTER REPLICAS: returns one line per replica, or an error. */
  replicas(
    nodeId: string,
    plainClient: boolean,
    origin: Origin = "ipv4",
  ): readonly string[] | AdminReply {
    const node = this.context.state.find(nodeId);
    if (node === null) return unknownNode(nodeId);
    if (node.isReplica) return { kind: "error", text: "ERR The specified node is not a master" };
    return node.replicas.map((replica) => this.line(replica, plainClient, origin));
  }

  /** CLUSTER COUNT-FAILURE-REPORTS: returns the number of reports that are still valid, or an error. */
  countFailureReports(nodeId: string): number | AdminReply {
    const node = this.context.state.find(nodeId);
    return node === null ? unknownNode(nodeId) : failReportCount(this.context, node);
  }

  /**
   * Returns the ranges for CLUSTER SLOTS in ascending order. If a primary's address is unknown, we show our own, and
   * redirect the client once we know the right one. (Redis shows an empty address. Some clients try to connect to it
   * and hang, and others hang if the range is omitted.)
   */
  slots(plainClient: boolean, origin: Origin = "ipv4"): SlotsRange[] {
    const { owners, myself } = this.context.state;
    const ranges: SlotsRange[] = [];
    for (let start = 0; start < SLOT_COUNT;) {
      const owner = owners[start] ?? null;
      const end = rangeEnd(owners, start);
      if (owner !== null) {
        const available = owner.replicas.filter(
          (replica) => isReachable(replica) && this.hasData(replica),
        );
        const nodes = [owner, ...available].map((node) => ({
          ...this.slotsNode(isReachable(node) ? node : myself, plainClient, origin),
          id: node.id,
        }));
        ranges.push({ start, end, nodes });
      }
      start = end + 1;
    }
    return ranges;
  }

  /** CLUSTER SHARDS: returns one entry per node that is not a replica, even if it has no slots. */
  shards(origin: Origin = "ipv4"): Shard[] {
    const shards: Shard[] = [];
    for (const node of this.context.state.nodes.values()) {
      if (node.isReplica) continue;
      const nodes = [node, ...node.replicas].map((member) => this.shardNode(member, origin));
      shards.push({ slots: slotRanges(node.slots).flat(), nodes });
    }
    return shards;
  }

  hasLink(linkId: LinkId): boolean {
    return this.context.state.links.has(linkId);
  }

  /** CLUSTER LINKS: returns the links of known nodes, for each node the outbound one first. */
  links(): LinkDescription[] {
    const found: LinkDescription[] = [];
    for (const node of this.context.state.nodes.values()) {
      for (const link of [node.link, node.inboundLink]) {
        if (link === null) continue;
        const direction = link.inbound ? "from" : "to";
        const createdMs = this.context.wallMs(link.createdMs);
        found.push({ linkId: link.id, direction, nodeId: node.id, createdMs });
      }
    }
    return found;
  }

  /** Returns the address to redirect to for a slot. Null: the slot has no owner, or its address is unknown. */
  endpointOfSlot(slot: number, plainClient: boolean, origin: Origin = "ipv4"): Endpoint | null {
    const owner = this.context.state.owners[slot] ?? null;
    return owner && isReachable(owner) ? this.endpoint(owner, plainClient, origin) : null;
  }

  /** Returns the address for ASK: the node that a slot is migrating to. */
  endpointOfNode(nodeId: string, plainClient: boolean, origin: Origin = "ipv4"): Endpoint | null {
    const node = this.context.state.find(nodeId);
    return node && isReachable(node) ? this.endpoint(node, plainClient, origin) : null;
  }

  private endpoint(node: ClusterNode, plainClient: boolean, origin: Origin): Endpoint {
    return {
      host: this.preferredName(node, origin) ?? "",
      port: this.portFor(node, plainClient, origin),
    };
  }

  /**
   * Returns the host that clients are shown for a node. Null means that they should use the address that they are
   * already connected to.
   */
  private preferredName(node: ClusterNode, origin: Origin): string | null {
    switch (this.context.options.preferredEndpointType) {
      case "ip":
        return shownIp(node, origin);
      case "hostname":
        return node.hostname === "" ? "?" : node.hostname;
      case "unknown-endpoint":
        return null;
    }
  }

  private portFor(node: ClusterNode, plainClient: boolean, origin: Origin): number {
    const { tls } = this.context.options;
    const plain = tls && plainClient && node.plainPort !== 0;
    const own = plain ? node.plainPort : node.port;
    if (origin === "internal") return own;
    return (tls && !plain ? node.clientTlsPort : node.clientPort) || own;
  }

  private line(node: ClusterNode, plainClient: boolean, origin: Origin): string {
    const record = toRecord(this.context, node, this.portFor(node, plainClient, origin));
    return nodeLine({ ...record, ip: shownIp(node, origin) });
  }

  private slotsNode(node: ClusterNode, plainClient: boolean, origin: Origin): SlotsNode {
    const { preferredEndpointType } = this.context.options;
    const metadata: [string, string][] = [];
    if (preferredEndpointType !== "ip") metadata.push(["ip", shownIp(node, origin)]);
    if (preferredEndpointType !== "hostname" && node.hostname !== "") {
      metadata.push(["hostname", node.hostname]);
    }
    const port = this.portFor(node, plainClient, origin);
    return { endpoint: this.preferredName(node, origin), port, id: node.id, metadata };
  }

  private shardNode(node: ClusterNode, origin: Origin): ShardNode {
    const { tls, hasEitherPorts } = this.context.options;
    const plainPort = tls ? node.plainPort : node.port;
    const fields: [string, string | number][] = [["id", node.id]];
    if (plainPort !== 0) fields.push(["port", this.portFor(node, true, origin)]);
    if ((tls || hasEitherPorts) && node.port !== 0)
      fields.push(["tls-port", this.portFor(node, !tls, origin)]);
    fields.push(
      ["ip", shownIp(node, origin)],
      ["endpoint", this.preferredName(node, origin) ?? ""],
    );
    if (node.hostname !== "") fields.push(["hostname", node.hostname]);
    const offset = this.offsetOf(node);
    const loading = node.isReplica && offset === 0;
    fields.push(
      ["role", node.isReplica ? "replica" : "master"],
      ["replication-offset", offset],
      ["health", node.isFailed ? "fail" : loading ? "loading" : "online"],
    );
    return fields;
  }

  private hasData(replica: ClusterNode): boolean {
    return !replica.isFailed && this.offsetOf(replica) !== 0;
  }

  private offsetOf(node: ClusterNode): number {
    const { myself, comparableOffset } = this.context;
    return node === myself ? comparableOffset : node.replicationOffset;
  }
}

/**
 * Returns the last slot of the range that begins at `start` and has a single owner. It skips eight slots at a time in
 * the owner's bitmap, because this code is not JIT-compiled unless the server is under load.
 */
function rangeEnd(owners: readonly (ClusterNode | null)[], start: number): number {
  const owner = owners[start];
  const bits = owner?.slots;
  let next = start + 1;
  while (next < SLOT_COUNT && owners[next] === owner) {
    let byte = next >> 3;
    if (bits !== undefined) while (bits[byte] === 0xff) byte++;
    next = Math.max(next + 1, byte * 8);
  }
  return next - 1;
}

const isReachable = (node: ClusterNode): boolean => node.port !== 0;

/**
 * Returns the IP address that a client is shown for a node. It may differ from the address that the other nodes use.
 */
function shownIp({ ip, clientIpv4, clientIpv6 }: ClusterNode, origin: Origin): string {
  if (origin === "internal") return ip;
  return (origin === "ipv6" ? clientIpv6 : clientIpv4) || ip;
}

const unknownNode = (nodeId: string): AdminReply => ({
  kind: "error",
  text: `ERR Unknown node ${nodeId}`,
});
