/** Performs what the tracks of all keys ask for: visits each key once in a round, and again while it has a backlog. */
import { unreachable } from "../../base/assert.ts";
import { keyHashSlot } from "../../base/hash-slot.ts";
import { TrafficGarbage } from "../../io/process/garbage-collection.ts";
import { scripts } from "../../uplink/centre.ts";
import { Ledger } from "../../uplink/ledger.ts";
import { SeriesSource } from "../../uplink/series.ts";
import type { Source } from "../../uplink/source.ts";
import { StreamSource } from "../../uplink/stream.ts";
import { type Batch, bytesOf, type Outcome, Track, type Verdict } from "../../uplink/track.ts";
import type { Connection } from "./connection.ts";
import { Discovery } from "./discovery.ts";
import { openEnds } from "./ends.ts";
import { keysToAsk } from "./heartbeat.ts";
import type { Failure, Key } from "./key.ts";
import { Line } from "./line.ts";
import type { UplinkOptions } from "./options.ts";
import type { Peer } from "./peer.ts";
import type { Servers } from "./servers.ts";
import { performVisit } from "./visit.ts";

export const keysMax = 100_000;
const visitsMax = 32;
/** A visit that reads a whole batch counts as so many, because its items take memory. */
const backlogWeight = 4;
/** A visit needs a few readings after a change. Many in a row mean that something undoes our writes. */
const readingsMax = 20;
/** The pause of a key that the centre refuses doubles up to so many rounds. */
const pauseRoundsMax = 12;
/** About what a visit and an item leave, of which one part in so many outlives a collection. The runtime alone collects too late. */
const [visitGarbageBytes, itemGarbageBytes, oldGarbageShare] = [16_000, 2000, 2];
/** A batch of this size has one large entry. */
const largeBytes = 64 * 1024;
/** All keys are verified at least so often. */
const sweepMs = 86_400_000;

export class Forwarder {
  readonly site: Servers;
  readonly centre: Servers;
  readonly line: Line;
  readonly discovery: Discovery;
  /** By type and name. */
  readonly keys = new Map<string, Key>();
  readonly ledger = new Ledger();
  sent = 0;
  private readonly due = new Set<Key>();
  /** Keys that have waited a round for room on the line. They are looked at meanwhile, so that the figures stay true. */
  private readonly overdue = new Set<Key>();
  /** Why keys were refused that have got in since. Others with these reasons need not wait any longer. */
  private readonly mended = new Set<string>();
  private beatMs = 0;
  private readonly garbage = new TrafficGarbage(setImmediate);
  private visits = 0;
  /** The centre has surprised us, so all keys must be verified, though not more often than the heartbeat. */
  private isSuspect = false;
  private sweptMs = 0;

  constructor(private readonly options: UplinkOptions) {
    const ends = openEnds(options, () => this.onCentreNews());
    this.site = ends.site;
    this.centre = ends.centre;
    this.line = new Line(options.rate, () => this.pump());
    const onKey = (key: string, type: Source["type"]): void => this.add(key, type);
    const onSearch = (): void => this.ledger.onSearch();
    this.discovery = new Discovery(this.site, { ...options, onKey, onSearch });
  }

  start(): void {
    void this.centre.refresh();
    void this.discovery.run();
    setInterval(() => this.round(), this.options.intervalMs);
    setInterval(() => this.beat(), this.heartbeatMs);
  }

  private add(name: string, type: Source["type"]): void {
    const { prefix } = this.options;
    // If the centre is the site itself, copies would be copied for ever.
    if (this.keys.has(`${type} ${name}`) || name.startsWith(prefix + prefix)) return;
    if (this.keys.size > keysMax) return;
    const source =
      type === "stream" ? new StreamSource(name, prefix) : new SeriesSource(name, prefix);
    const options = { prefix, batchBytes: this.line.batchBytes, randomName, ledger: this.ledger };
    const key: Key = {
      track: new Track(source, options, this.discovery.hasPassed),
      ...{ siteSlot: keyHashSlot(name), centreSlot: keyHashSlot(prefix + name) },
      ...{ isAsking: false, isVisited: false, readings: 0, writtenMs: 0 },
    };
    this.keys.set(`${type} ${name}`, key);
    this.wake(key);
  }

  private round(): void {
    const nowMs = performance.now();
    const sweeps = nowMs > this.sweptMs + (this.isSuspect ? this.heartbeatMs : sweepMs);
    if (sweeps) [this.isSuspect, this.sweptMs] = [false, nowMs];
    for (const peer of this.centre.primaries) void peer.open();
    for (const key of this.keys.values()) {
      if (sweeps) key.track.doubt();
      if (key.failure && this.mended.has(key.failure.reason)) key.failure.untilMs = 0;
      (this.due.has(key) ? this.overdue : this.due).add(key);
    }
    this.mended.clear();
    this.pump();
  }

  private get heartbeatMs(): number {
    return 2 * this.options.centre.timeoutMs;
  }

  private beat(): void {
    for (const peer of this.centre.openPeers) {
      const connection = peer.connection!;
      const keys = keysToAsk(this.keys.values(), connection, this.beatMs);
      if (keys.length === 0) void this.line.send(connection, ["PING"]);
      for (const key of keys) void this.recheck(key, peer, connection);
    }
    this.beatMs = performance.now();
  }

  /** The question follows the key's batches, so the answer must name the last of them. */
  private async recheck({ track }: Key, peer: Peer, connection: Connection): Promise<void> {
    const { head } = track;
    const reply = await this.line.send(connection, track.question());
    if (reply === undefined || reply.text === head) return;
    this.centre.note(peer, reply);
    this.isSuspect = true;
  }

  private onCentreNews(): void {
    for (const key of this.keys.values()) {
      if (key.connection !== this.centre.peerFor(key.centreSlot)?.connection) this.due.add(key);
    }
    this.pump();
  }

  private wake(key: Key): void {
    this.due.add(key);
    this.pump();
  }

  /** A key with a backlog goes to the end of the queue, so that each gets its share of the line. */
  private pump(): void {
    for (const key of this.line.isFull ? this.overdue : this.due) {
      if (this.visits >= visitsMax) return;
      if (key.isVisited) continue;
      const hasRoom = !this.line.isFull;
      if (!hasRoom && !this.overdue.has(key)) return;
      if (hasRoom) this.due.delete(key);
      this.overdue.delete(key);
      void this.serve(key, hasRoom);
    }
  }

  private async serve(key: Key, hasRoom: boolean): Promise<void> {
    const { track, failure } = key;
    const isPaused = failure !== undefined && performance.now() < failure.untilMs;
    if (isPaused && failure.end === "site") return;
    key.isVisited = true;
    const weight = track.hasBacklog ? backlogWeight : 1;
    this.visits += weight;
    const peer = this.centre.peerFor(key.centreSlot);
    const connection = peer?.connection;
    if (key.connection !== connection) track.doubt();
    key.connection = connection;
    if (peer && connection && !track.isVerified && !isPaused && hasRoom)
      void this.ask(key, peer, connection);
    const outcome = await performVisit(key, this.site, hasRoom);
    key.isVisited = false;
    if (track.waiting > 0) peer?.wake();
    this.visits -= weight;
    if (outcome.kind === "send") void this.send(key, outcome.batch, peer, connection);
    const garbageBytes =
      visitGarbageBytes + (outcome.kind === "send" ? outcome.batch.items : 0) * itemGarbageBytes;
    this.garbage.add(garbageBytes, garbageBytes / oldGarbageShare);
    this.afterVisit(key, outcome);
    this.pump();
  }

  private afterVisit(key: Key, outcome: Outcome): void {
    const { track } = key;
    key.readings = outcome.kind === "again" ? key.readings + 1 : 0;
    if (track.waiting > 0) key.behindMs ??= performance.now();
    else if (!track.hasBacklog) key.behindMs = undefined;
    switch (outcome.kind) {
      case "again":
        if (key.readings < readingsMax) this.due.add(key);
        else this.fail(key, "site", "the uplink's marks in it keep changing");
        break;
      case "send":
      case "rest":
        if (
          key.failure?.end === "site" ||
          (track.isVerified && !track.hasBacklog && track.waiting === 0)
        )
          key.failure = undefined;
        if (outcome.kind === "send" && track.hasBacklog) this.due.add(key);
        break;
      case "refused":
        this.fail(key, "site", outcome.reason);
        break;
      case "gone":
        this.keys.delete(`${track.source.type} ${track.source.key}`);
        for (const queue of [this.due, this.overdue]) queue.delete(key);
        key.connection = undefined;
        break;
      default:
        unreachable(outcome);
    }
  }

  private async ask(key: Key, peer: Peer, connection: Connection): Promise<void> {
    if (key.isAsking) return;
    key.isAsking = true;
    const reply = await this.line.send(connection, key.track.question());
    key.isAsking = false;
    if (reply === undefined || key.connection !== connection) return;
    this.centre.note(peer, reply);
    this.onVerdict(key, key.track.onAnswer(reply));
    this.wake(key);
  }

  private async send(key: Key, batch: Batch, peer?: Peer, connection?: Connection): Promise<void> {
    const { track } = key;
    if (connection) connection.hasCarriedData = true;
    const reply =
      connection && (await this.line.run(connection, scripts[track.source.type], batch.words));
    if (!peer || !connection || !reply) {
      // A server or a proxy may close the connection for that size. Without a pause, this key would keep the others out.
      const bytes = bytesOf(batch.words);
      if (bytes > largeBytes)
        this.fail(key, "centre", `the connection has ended at an entry of ${bytes} bytes`);
      return track.doubt();
    }
    this.centre.note(peer, reply);
    if (reply.type === "integer" && Number(reply.text) >= 0) this.sent += batch.items;
    const verdict = track.onReply(batch, reply);
    this.onVerdict(key, verdict);
    if (verdict.kind !== "taken") {
      if (key.connection === connection) this.wake(key);
      return;
    }
    key.writtenMs = performance.now();
    if (batch.isLast) key.behindMs = track.waiting > 0 ? performance.now() : undefined;
    if (key.failure?.end !== "centre") return;
    this.mended.add(key.failure.reason);
    key.failure = undefined;
  }

  private onVerdict(key: Key, verdict: Verdict): void {
    if (verdict.kind === "surprise") this.isSuspect = true;
    if (verdict.kind === "refused") this.fail(key, "centre", verdict.reason);
  }

  private fail(key: Key, end: Failure["end"], reason: string): void {
    const count = (key.failure?.count ?? 0) + 1;
    const isCheap = end === "site" && !reason.includes("too large");
    const rounds = isCheap ? 1 : Math.min(2 ** (count - 1), pauseRoundsMax);
    // Half a round less, or the pause would end just after the round that should find it ended.
    const untilMs = performance.now() + (rounds - 0.5) * this.options.intervalMs;
    key.failure = { end, reason, count, untilMs };
    key.readings = 0;
    key.track.slowDown();
  }
}

function randomName(): string {
  return crypto.getRandomValues(Buffer.alloc(6)).toString("hex");
}
