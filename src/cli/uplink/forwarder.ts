/** Performs what the tracks of all keys ask for: visits each key once in a round, and again while it has a backlog. */
import { unreachable } from "../../base/assert.ts";
import { keyHashSlot } from "../../base/hash-slot.ts";
import { scripts } from "../../uplink/centre.ts";
import { SeriesSource } from "../../uplink/series.ts";
import type { Source } from "../../uplink/source.ts";
import { StreamSource } from "../../uplink/stream.ts";
import { type Batch, type Outcome, Track, type Verdict } from "../../uplink/track.ts";
import { Discovery } from "./discovery.ts";
import { Line } from "./line.ts";
import type { UplinkOptions } from "./options.ts";
import type { Connection, Peer } from "./peer.ts";
import { Servers } from "./servers.ts";
import { performVisit } from "./visit.ts";

export const keysMax = 100_000;
const visitsMax = 32;
/** A visit needs a few readings after a change. Many in a row mean that something undoes our writes. */
const readingsMax = 20;
/** The pause of a key that the centre refuses doubles up to so many rounds. */
const pauseRoundsMax = 12;
/** All keys are verified at least so often. */
const sweepMs = 86_400_000;

export interface Failure {
  readonly end: "site" | "centre";
  readonly reason: string;
  /** In a row. One is usual after a slot has moved. */
  readonly count: number;
  untilMs: number;
}

export interface Key {
  readonly track: Track;
  readonly siteSlot: number;
  readonly centreSlot: number;
  /** On which the centre has told its cursors. */
  connection?: Connection | undefined;
  isAsking: boolean;
  isVisited: boolean;
  readings: number;
  failure?: Failure | undefined;
  /** When the centre last took a batch. */
  writtenMs: number;
  /** Since when the centre has lacked something. */
  behindMs?: number | undefined;
}

export class Forwarder {
  readonly site: Servers;
  readonly centre: Servers;
  readonly line: Line;
  readonly discovery: Discovery;
  /** By type and name. */
  readonly keys = new Map<string, Key>();
  hasTooManyKeys = false;
  sent = 0;
  /** By keys that no longer exist. */
  lostWithKeys = 0;
  private readonly due = new Set<Key>();
  private visits = 0;
  /** The centre has surprised us, so all keys must be verified, though not more often than the heartbeat. */
  private isSuspect = false;
  private sweptMs = 0;

  constructor(private readonly options: UplinkOptions) {
    this.site = new Servers(options.site.address, options.site, () => undefined);
    this.centre = new Servers(options.centre.address, options.centre, () => this.onCentreNews());
    this.line = new Line(options.rate, () => this.pump());
    const onKey = (key: string, type: Source["type"]): void => this.add(key, type);
    this.discovery = new Discovery(this.site, { ...options, onKey });
  }

  start(): void {
    void this.centre.refresh();
    void this.discovery.run();
    setInterval(() => this.round(), this.options.intervalMs);
    setInterval(() => this.keepAlive(), this.options.centre.timeoutMs / 2);
  }

  private add(name: string, type: Source["type"]): void {
    const { prefix } = this.options;
    // If the centre is the site itself, copies would be copied for ever.
    if (this.keys.has(`${type} ${name}`) || name.startsWith(prefix + prefix)) return;
    this.hasTooManyKeys = this.keys.size >= keysMax;
    if (this.hasTooManyKeys) return;
    const source =
      type === "stream" ? new StreamSource(name, prefix) : new SeriesSource(name, prefix);
    const options = { prefix, batchBytes: this.line.batchBytes, randomName };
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
      this.due.add(key);
    }
    this.pump();
  }

  private get heartbeatMs(): number {
    return 2 * this.options.centre.timeoutMs;
  }

  /**
   * An idle connection asks for one key, which keeps it open in routers, and finds a dead one. The key is the last that was
   * written, because a centre that has lost writes has lost that one.
   */
  private keepAlive(): void {
    for (const { connection } of this.centre.openPeers) {
      if (!connection || performance.now() < connection.heardMs + this.heartbeatMs) continue;
      const keys = [...this.keys.values()].filter(
        (each) => each.connection === connection && !each.failure,
      );
      const [key] = keys.sort((one, other) => other.writtenMs - one.writtenMs);
      if (key !== undefined) {
        key.track.doubt();
        this.wake(key);
      } else void this.line.send(connection, ["PING"]);
    }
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
    for (const key of this.due) {
      if (this.visits >= visitsMax || this.line.isFull) return;
      if (key.isVisited) continue;
      this.due.delete(key);
      void this.serve(key);
    }
  }

  private async serve(key: Key): Promise<void> {
    const { track, failure } = key;
    const isPaused = failure !== undefined && performance.now() < failure.untilMs;
    if (isPaused && failure.end === "site") return;
    key.isVisited = true;
    this.visits++;
    const peer = this.centre.peerFor(key.centreSlot);
    const connection = peer?.connection;
    if (key.connection !== connection) track.doubt();
    key.connection = connection;
    if (peer && connection && !track.isVerified && !isPaused) void this.ask(key, peer, connection);
    const outcome = await performVisit(track.visit(), this.site, key.siteSlot);
    key.isVisited = false;
    this.visits--;
    if (outcome.kind === "send") void this.send(key, outcome.batch, peer, connection);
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
        if (key.failure?.end === "site" || (track.isVerified && track.waiting === 0))
          key.failure = undefined;
        if (outcome.kind === "send" && track.hasBacklog) this.due.add(key);
        break;
      case "refused":
        this.fail(key, "site", outcome.reason);
        break;
      case "gone":
        this.lostWithKeys += track.lost;
        this.keys.delete(`${track.source.type} ${track.source.key}`);
        this.due.delete(key);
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
    const reply =
      connection && (await this.line.run(connection, scripts[track.source.type], batch.words));
    if (!peer || !connection || !reply) return track.doubt();
    this.centre.note(peer, reply);
    const verdict = track.onReply(batch, reply);
    this.onVerdict(key, verdict);
    if (verdict.kind !== "taken") {
      if (key.connection === connection) this.wake(key);
      return;
    }
    this.sent += batch.items;
    key.writtenMs = performance.now();
    if (batch.isLast) key.behindMs = track.waiting > 0 ? performance.now() : undefined;
    if (key.failure?.end !== "centre") return;
    // What has kept this key out, such as a full centre, may have kept others out.
    const { reason } = key.failure;
    key.failure = undefined;
    for (const { failure } of this.keys.values())
      if (failure?.reason === reason) failure.untilMs = 0;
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
