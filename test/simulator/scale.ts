/**
 * One large cluster in one process: how many bytes and how much processor time the cluster bus needs for each node, and
 * how long all nodes need to learn of a failure. Half of the nodes are primaries, each with one replica. The cluster
 * starts complete, as after hours of work, because a thousand nodes would take long to meet.
 */

import { Prng } from "../../src/base/prng.ts";
import { SLOT_COUNT } from "../../src/base/redis/hash-slot.ts";
import { decodeMessage } from "../../src/cluster/bus/decode.ts";
import { encodeMessage } from "../../src/cluster/bus/encode.ts";
import { SHORT_BYTES } from "../../src/cluster/bus/layout.ts";
import { type BusMessage, NodeFlag } from "../../src/cluster/bus/message.ts";
import type { ShortPing } from "../../src/cluster/bus/short-ping.ts";
import { ClusterCore } from "../../src/cluster/core.ts";
import type { ClusterEffect, LinkId } from "../../src/cluster/effects.ts";
import type { ClusterEvent } from "../../src/cluster/events.ts";
import { ClusterNode, type ClusterState, type Link } from "../../src/cluster/state.ts";
import { defaultClusterOptions } from "../support/cluster/options.ts";

const tickMs = 100;
const delayMaxMs = 10;
/** The queue of coming events has one list for each millisecond. Nothing is planned further ahead than this. */
const horizonMs = 4096;
/** Messages that are encoded and decoded to measure that part of the work. */
const codecSamples = 2000;

export interface ScaleResult {
  readonly bytesPerSecond: number;
  readonly messagesPerSecond: number;
  /** Processor time of one node, in milliseconds for each second. */
  readonly busyMsPerSecond: number;
}

/** From the end of a primary until all nodes know that it has failed, and until all know the new one. */
interface FailureTimes {
  readonly failedMs: number;
  readonly replacedMs: number;
}

interface Member {
  readonly id: string;
  readonly core: ClusterCore;
  readonly state: ClusterState;
  /** Connections made after the start: the node at the other end, and its number for the connection. */
  readonly later: Map<LinkId, { readonly peer: number; readonly linkId: LinkId }>;
  nextInbound: LinkId;
  up: boolean;
  /** False: its machine has stopped, too, and nothing replies. */
  refuses: boolean;
}

export class LargeCluster {
  private nowMs = 1_700_000_000_000;
  private readonly prng = new Prng(1);
  private readonly members: Member[] = [];
  private readonly queue: (() => void)[][] = Array.from({ length: horizonMs }, () => []);
  private bytes = 0;
  private messages = 0;
  private lastPing: BusMessage | undefined;

  constructor(
    private readonly size: number,
    private readonly nodeTimeoutMs: number,
  ) {
    const ids = Array.from({ length: size }, () => this.prng.hex(40));
    for (let i = 0; i < size; i++) this.members.push(this.createMember(ids, i));
    for (const [i] of this.members.entries()) {
      this.after(this.prng.below(tickMs), () => this.tick(i));
    }
  }

  /** Node `i` is the replica of node `i - size / 2`. */
  private isReplica(i: number): boolean {
    return i >= this.size / 2;
  }

  private createMember(ids: readonly string[], own: number): Member {
    const { nowMs, prng, nodeTimeoutMs, size } = this;
    const id = ids[own] as string;
    const busPort = 10_000 + own;
    const core = new ClusterCore(
      {
        directives: { ...defaultClusterOptions, port: own + 1, busPort, nodeTimeoutMs },
        config: null,
        nowMs,
      },
      { prng, makeNodeId: () => id },
    );
    const context = core["context"];
    const { state } = context;
    const nodes = ids.map((each, i) => {
      const node = i === own ? state.myself : new ClusterNode(each, 0, nowMs);
      node.flags = this.isReplica(i) ? NodeFlag.replica : NodeFlag.primary;
      if (i === own) node.flags |= NodeFlag.myself;
      else state.add(node);
      node.ip = "127.0.0.1";
      node.port = i + 1;
      node.busPort = 10_000 + i;
      node.configEpoch = this.isReplica(i) ? 0 : i + 1;
      node.dataReceivedMs = nowMs;
      node.pongReceivedMs = nowMs - prng.below(nodeTimeoutMs / 2);
      if (i !== own) connect(state, node, i, nowMs);
      return node;
    });
    const primaries = size / 2;
    for (let slot = 0; slot < SLOT_COUNT; slot++) {
      state.assign(slot, nodes[Math.floor((slot * primaries) / SLOT_COUNT)] as ClusterNode);
    }
    for (let i = primaries; i < size; i++) {
      state.attachReplica(nodes[i - primaries] as ClusterNode, nodes[i] as ClusterNode);
    }
    this.shareSlots(nodes);
    state.currentEpoch = size;
    state.state = "ok";
    state.size = primaries;
    for (let i = 0; i <= size; i++) context.newLinkId();
    const facts = { offset: 1000, lastContactMs: nowMs, linkUp: true, loading: false };
    core.handle({ kind: "replication", facts }, nowMs);
    return { id, core, state, later: new Map(), nextInbound: -size - 1, up: true, refuses: true };
  }

  /** The bitmaps never change once they are shared, so all members can use the same ones. */
  private shareSlots(nodes: readonly ClusterNode[]): void {
    const first = this.members[0];
    for (const node of nodes) {
      void node.slots;
      const same = first?.state.find(node.id)?.slots;
      if (same !== undefined) node["slotBits"] = same;
    }
  }

  // --- time ---

  private after(delayMs: number, run: () => void): void {
    this.queue[(this.nowMs + delayMs) % horizonMs]?.push(run);
  }

  /** Lets time pass until the condition is true, or for `limitMs`. Returns the time. */
  run(limitMs: number, isDone: () => boolean = () => false): number {
    const startMs = this.nowMs;
    while (this.nowMs - startMs < limitMs && !isDone()) {
      const due = this.queue[this.nowMs % horizonMs] as (() => void)[];
      // Events may add others to the same millisecond.
      for (let i = 0; i < due.length; i++) due[i]?.();
      due.length = 0;
      this.nowMs++;
    }
    return this.nowMs - startMs;
  }

  private tick(i: number): void {
    const member = this.members[i] as Member;
    if (!member.up) return;
    this.handle(i, { kind: "tick" });
    this.after(tickMs + Math.floor(member.core.tickSlackMs), () => this.tick(i));
  }

  // --- events and effects ---

  private handle(i: number, event: ClusterEvent): void {
    const member = this.members[i] as Member;
    if (!member.up) return;
    for (const effect of member.core.handle(event, this.nowMs)) this.perform(i, effect);
  }

  private perform(from: number, effect: ClusterEffect): void {
    if (effect.kind === "send") this.send(from, effect.linkId, effect.message);
    else if (effect.kind === "sendShortPing") this.sendShort(from, effect.linkId, effect.ping);
    else if (effect.kind === "openLink") this.open(from, effect.linkId, effect.busPort - 10_000);
  }

  private peerOf(i: number, linkId: LinkId): { peer: number; linkId: LinkId } | undefined {
    if (Math.abs(linkId) > this.size) return (this.members[i] as Member).later.get(linkId);
    return { peer: Math.abs(linkId) - 1, linkId: linkId > 0 ? -(i + 1) : i + 1 };
  }

  private send(from: number, linkId: LinkId, message: BusMessage): void {
    const end = this.peerOf(from, linkId);
    if (end === undefined) return;
    this.messages++;
    this.bytes += bytesOf(message);
    if (message.body.type === "ping") this.lastPing = message;
    const event: ClusterEvent = { kind: "messages", linkId: end.linkId, messages: [message] };
    this.after(1 + this.prng.below(delayMaxMs), () => this.handle(end.peer, event));
  }

  private sendShort(from: number, linkId: LinkId, ping: ShortPing): void {
    const end = this.peerOf(from, linkId);
    if (end === undefined) return;
    this.messages++;
    this.bytes += SHORT_BYTES;
    const event: ClusterEvent = { kind: "shortPing", linkId: end.linkId, ping, ownOffset: 1000 };
    this.after(1 + this.prng.below(delayMaxMs), () => this.handle(end.peer, event));
  }

  private open(from: number, linkId: LinkId, target: number): void {
    const member = this.members[from] as Member;
    const peer = this.members[target] as Member;
    if (!peer.up) {
      if (!peer.refuses) return;
      this.after(1, () => this.handle(from, { kind: "linkClosed", linkId, reason: "refused" }));
      return;
    }
    const inbound = peer.nextInbound--;
    member.later.set(linkId, { peer: target, linkId: inbound });
    peer.later.set(inbound, { peer: from, linkId });
    const ips = { localIp: "127.0.0.1", remoteIp: "127.0.0.1" };
    this.handle(target, { kind: "inboundOpened", linkId: inbound, ...ips });
    this.after(1, () => this.handle(from, { kind: "linkOpened", linkId, ...ips }));
  }

  /** Ends the process of a primary, or its whole machine, without a sign to the others. */
  private kill(victim: number, silently: boolean): void {
    const member = this.members[victim] as Member;
    member.up = false;
    member.refuses = !silently;
    const facts = { offset: 1000, lastContactMs: this.nowMs, linkUp: silently, loading: false };
    this.handle(victim + this.size / 2, { kind: "replication", facts });
    if (silently) return;
    for (let i = 0; i < this.size; i++) {
      for (const linkId of [victim + 1, -(victim + 1)]) {
        this.handle(i, { kind: "linkClosed", linkId, reason: "reset" });
      }
    }
  }

  // --- measurements ---

  measure(warmUpMs: number, steadyMs: number): ScaleResult {
    this.run(warmUpMs);
    this.bytes = 0;
    this.messages = 0;
    const before = process.cpuUsage();
    this.run(steadyMs);
    const { user, system } = process.cpuUsage(before);
    const nodeSeconds = (this.size * steadyMs) / 1000;
    const messagesPerSecond = this.messages / nodeSeconds;
    const bytesPerSecond = this.bytes / nodeSeconds;
    const coreMs = (user + system) / 1000 / nodeSeconds;
    const busyMsPerSecond = coreMs + messagesPerSecond * this.codecMs();
    return { bytesPerSecond, messagesPerSecond, busyMsPerSecond };
  }

  /** Returns the processor time to encode and to decode one message. */
  private codecMs(): number {
    const { lastPing } = this;
    if (lastPing === undefined) return 0;
    const before = process.cpuUsage();
    for (let i = 0; i < codecSamples; i++) decodeMessage(encodeMessage(lastPing));
    return process.cpuUsage(before).user / 1000 / codecSamples;
  }

  measureFailure(silently: boolean): FailureTimes {
    const victim = this.members.findIndex(({ up, state }) => up && state.myself.isPrimary);
    const { id } = this.members[victim] as Member;
    this.kill(victim, silently);
    const others = this.members.filter(({ up }) => up);
    const limitMs = this.nodeTimeoutMs * 3 + 10_000;
    const failedMs = this.run(limitMs, () =>
      others.every(({ state }) => state.find(id)?.isFailed === true),
    );
    const slot = Math.ceil((victim * SLOT_COUNT) / (this.size / 2));
    const moreMs = this.run(limitMs, () =>
      others.every(({ state }) => state.owners[slot]?.id !== id),
    );
    return { failedMs, replacedMs: failedMs + moreMs };
  }
}

/** Adds both connections with a node. Those of the start are numbered by the index of the other node. */
function connect(state: ClusterState, node: ClusterNode, other: number, nowMs: number): void {
  const link = (id: LinkId): Link => ({
    id,
    inbound: id < 0,
    createdMs: nowMs,
    byName: false,
    node,
    hasGreeted: true,
    open: true,
    localIp: "127.0.0.1",
    remoteIp: "127.0.0.1",
  });
  node.link = link(other + 1);
  node.inboundLink = link(-(other + 1));
  state.links.set(other + 1, node.link);
  state.links.set(-(other + 1), node.inboundLink);
}

/** The length on the wire. Encoding each message would take most of the time. */
function bytesOf({ body }: BusMessage): number {
  if ("gossip" in body) return 2256 + 104 * body.gossip.length;
  if (body.type === "fail") return 2256 + 40;
  return body.type === "update" ? 2256 + 2096 : 2256;
}
