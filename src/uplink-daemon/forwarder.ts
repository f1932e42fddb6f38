/**
 * The main loop of an uplink, which performs the I/O for the `Track` of each key. It polls every key once per round,
 * and keeps polling and sending while a key has a backlog.
 */

import { unreachable } from "../base/assert.ts";
import { addressText } from "../base/net/address.ts";
import { keyHashSlot } from "../base/redis/hash-slot.ts";
import { globMatch } from "../base/text/glob.ts";
import { type Cause, cause } from "../health/cause.ts";
import { TrafficGarbage } from "../io/process/garbage-collection.ts";
import { scripts } from "../uplink/centre.ts";
import type { Verdict } from "../uplink/copy.ts";
import { Ledger } from "../uplink/ledger.ts";
import type { OutboxOptions } from "../uplink/outbox.ts";
import { SeriesSource } from "../uplink/series.ts";
import { bytesOf, type Source } from "../uplink/source.ts";
import { StreamSource } from "../uplink/stream.ts";
import { type Batch, type Outcome, Track, type TrackOptions } from "../uplink/track.ts";
import { Confirmer, isUnconfirmed } from "./confirmer.ts";
import { DeletedKeys } from "./deleted-keys.ts";
import { Discovery } from "./discovery.ts";
import { openEnds } from "./ends.ts";
import { isCaughtUp, type Key, longestWaitingFirst } from "./key.ts";
import { keepsVanishing, lacksRoom, outranked } from "./key-causes.ts";
import { LargeReads } from "./large-reads.ts";
import { Line } from "./line.ts";
import type { UplinkOptions } from "./options.ts";
import { Receipts } from "./receipts.ts";
import { Retries } from "./retries.ts";
import type { Servers } from "./servers.ts";
import { questionBytes, Verifier } from "./verifier.ts";
import { performVisit } from "./visit.ts";

export const keysMax = 100_000;
/**
 * The maximum number of keys that are polled at once. Each poll may read one batch, so this limits the reply data that
 * the site has to buffer.
 */
const visitsMax = 16;
/**
 * The maximum number of consecutive re-reads of a key. A few are normal after a change, but many mean that something
 * keeps undoing our writes at the site.
 */
const readingsMax = 20;
/** Backlogs are counted at least this often, however long the interval between batches is. */
const roundMsMax = 5000;
/**
 * When another site with the same prefix has told us to stop, we consider it gone once it has not written for this many
 * rounds (an hour by default).
 */
const rivalRounds = 720;
/**
 * Estimated garbage per poll of a key and per item, in bytes. Half of it survives a collection. We trigger collections
 * from this estimate, because the runtime would start them too late.
 */
const visitGarbageBytes = 16_000;
const itemGarbageBytes = 2000;

/**
 * The `Failure.retryGroup` for a key that could not be read at the site. Any successful poll of the key clears such a
 * failure.
 */
const unreadable = "unreadable";

const resentNotice =
  "the centre has lost data that it had confirmed, so the uplink is resending what the site still has";
const labelsNotice =
  "some of its label names or values are reserved at the centre, so an underscore was appended to them";

export class Forwarder {
  readonly site: Servers;
  readonly centre: Servers;
  readonly line: Line;
  readonly discovery: Discovery;
  readonly verifier: Verifier;
  readonly confirmer: Confirmer;
  readonly deletedKeys: DeletedKeys;
  /** The patterns of `--outbox-keys` that have never matched a forwarded stream. */
  readonly unmatchedOutboxes: Set<string>;
  /** All keys that are being forwarded, indexed by their type and name. */
  readonly keys = new Map<string, Key>();
  readonly ledger = new Ledger(randomName());
  sent = 0;
  /** Called for events that should be logged but do not change the uplink's state. */
  onNotice: (key: Key, text: string) => void = () => undefined;
  /**
   * The queues of keys to poll. Keys in `due` may send data. Keys in `toCount` only have their backlog counted, because
   * the send window is full or it is not yet time to send.
   */
  private readonly due = new Set<Key>();
  private readonly toCount = new Set<Key>();
  /**
   * Keys with a backlog that have just become able to send, because the centre has connected or has returned their
   * cursors. Their first batches take priority over all routine work.
   */
  private readonly urgent = new Set<Key>();
  private readonly retries: Retries;
  private readonly largeReads = new LargeReads();
  private readonly garbage = new TrafficGarbage(setImmediate);
  private readonly roundsPerInterval: number;
  private readonly roundMs: number;
  private readonly heartbeatMs: number;
  private readonly rivalMs: number;
  private rounds = 0;
  private visits = 0;

  constructor(private readonly options: UplinkOptions) {
    this.roundsPerInterval = Math.ceil(options.intervalMs / roundMsMax);
    this.roundMs = options.intervalMs / this.roundsPerInterval;
    this.heartbeatMs = 2 * options.centre.timeoutMs;
    this.rivalMs = Math.max(rivalRounds * this.roundMs, 3 * options.intervalMs);
    const { site, centre } = openEnds(options, () => this.onCentreNews());
    this.site = site;
    this.centre = centre;
    this.line = new Line(options.rate, () => this.pump());
    const receipts = new Receipts(centre, this.line, options.prefix);
    this.deletedKeys = new DeletedKeys(centre, this.line, this.ledger, receipts);
    this.retries = new Retries(this.roundMs);
    this.verifier = new Verifier(this.heartbeatMs, {
      keys: this.keys,
      centre,
      line: this.line,
      onVerdict: (key, verdict, isNews) => {
        this.onVerdict(key, verdict);
        if (isNews && key.track.waiting > 0) this.urgent.add(key);
        if (isNews || (verdict.kind === "taken" && !key.knowsLag)) this.wake(key);
      },
      hasUrgentKeys: () => this.urgent.size > 0,
      touch: (key) => void this.touch(key),
    });
    this.confirmer = new Confirmer(this.roundMs, options.centre.timeoutMs, {
      trustsCentre: options.outbox?.trustsCentre === true,
      keys: this.keys,
      line: this.line,
      touch: (key) => this.touch(key),
    });
    this.unmatchedOutboxes = new Set(options.outbox?.patterns);
    this.discovery = new Discovery(site, {
      patterns: options.patterns,
      prefix: options.prefix,
      intervalMs: this.roundMs,
      has: (name, type) => this.keys.has(`${type} ${name}`),
      onKey: (name, type) => this.add(name, type),
      onSearch: () => this.ledger.onSearch(),
    });
  }

  start(): void {
    void this.centre.refresh();
    void this.discovery.run();
    setInterval(() => this.round(), this.roundMs);
    setInterval(() => this.verifier.beat(), this.heartbeatMs);
  }

  private add(name: string, type: Source["type"]): void {
    const { prefix, limits, centreName } = this.options;
    if (this.keys.has(`${type} ${name}`) || this.keys.size > keysMax) return;
    const source =
      type === "stream"
        ? new StreamSource(name, prefix, centreName)
        : new SeriesSource(name, prefix);
    const options: TrackOptions = {
      prefix,
      batchBytes: this.line.batchBytes,
      randomName,
      ledger: this.ledger,
      limits,
      outbox: type === "stream" ? this.outboxFor(name) : undefined,
      onDeleted: (delivery) => this.deletedKeys.add(key, delivery),
    };
    const key: Key = {
      track: new Track(source, options, this.discovery.hasPassed),
      siteSlot: keyHashSlot(name),
      centreSlot: keyHashSlot(prefix + name),
      isAsking: false,
      isVisited: false,
      isGone: false,
      isCounted: this.discovery.hasPassed,
      knowsLag: this.discovery.hasPassed,
      readings: 0,
      writtenMs: 0,
      checkedMs: 0,
    };
    this.keys.set(`${type} ${name}`, key);
    this.wake(key);
  }

  private outboxFor(stream: string): OutboxOptions | undefined {
    const { outbox } = this.options;
    if (outbox === undefined || outbox.patterns.length === 0) return outbox;
    const matching = outbox.patterns.filter((pattern) => globMatch(pattern, stream));
    for (const pattern of matching) this.unmatchedOutboxes.delete(pattern);
    return matching.length > 0 ? outbox : undefined;
  }

  private round(): void {
    const nowMs = performance.now();
    const isTimeToSend = ++this.rounds % this.roundsPerInterval === 0;
    for (const peer of this.centre.primaries) void peer.open();
    this.verifier.sweepIfDue(nowMs);
    this.confirmer.run();
    for (const key of this.keys.values())
      (isTimeToSend && !this.due.has(key) ? this.due : this.toCount).add(key);
    for (const key of this.retries.release(this.keys.values(), nowMs)) this.due.add(key);
    this.pump();
  }

  private onCentreNews(): void {
    const waiting: Key[] = [];
    for (const key of this.keys.values()) {
      // Assign a centre node only after the key has been read at the site, because only that read shows whether
      // querying the centre about the key is urgent.
      if (key.siteConnection !== undefined) this.assignPeer(key);
      if (
        key.peer?.connection !== undefined &&
        (key.track.hasBacklog || !key.track.copy.isVerified)
      )
        waiting.push(key);
    }
    for (const key of longestWaitingFirst(waiting)) {
      if (key.track.waiting === 0) this.due.add(key);
      else if (key.track.copy.isVerified) this.urgent.add(key);
      else this.verifier.consider(key);
    }
    this.verifier.onCentreNews();
    this.confirmer.run();
    this.pump();
  }

  private assignPeer(key: Key): void {
    const peer = this.centre.peerFor(key.centreSlot);
    if (peer === key.peer) return;
    key.peer = peer;
    key.writtenMs = 0;
    key.track.doubt();
  }

  private wake(key: Key): void {
    if (!key.isGone) this.due.add(key);
    this.pump();
  }

  /**
   * Starts polling queued keys, as far as the limits allow. A key that still has a backlog afterwards rejoins the end
   * of the queue, so that all keys share the bandwidth.
   */
  private pump(): void {
    const reader = this.largeReads.next;
    if (reader !== undefined) this.due.add(reader);
    for (const key of this.toCount) {
      if (this.visits >= visitsMax / 2) break;
      if (!key.isVisited) void this.serve(key, false);
    }
    for (const key of this.urgent.size > 0 ? this.urgent : this.due) {
      if (this.visits >= visitsMax || this.line.isFull) break;
      if (!key.isVisited) void this.serve(key, true);
    }
  }

  private async serve(key: Key, isDue: boolean): Promise<void> {
    const { track } = key;
    (isDue ? this.due : this.toCount).delete(key);
    key.isVisited = true;
    this.visits++;
    this.assignPeer(key);
    const entryBytes = isDue ? this.largeReads.begin(key) : undefined;
    if (entryBytes !== undefined) key.largeBytes = entryBytes;
    const isHeld = key.failure?.isPaused || key.trial === "sent" || this.largeReads.isWaiting(key);
    const maySend = isDue && !isHeld;
    const hasRoom = maySend && key.peer?.connection !== undefined;
    const couldSend = hasRoom && track.copy.isVerified;
    const outcome = await performVisit(key, this.site, track.visit(hasRoom, entryBytes));
    this.largeReads.end(key);
    key.isVisited = false;
    this.visits--;
    const items = outcome.kind === "send" ? outcome.batch.items : 0;
    const garbageBytes = visitGarbageBytes + items * itemGarbageBytes + 4 * (entryBytes ?? 0);
    this.garbage.add(garbageBytes, garbageBytes / 2);
    key.readings = outcome.kind === "again" ? key.readings + 1 : 0;
    if (track.waiting > 0) key.behindMs ??= performance.now();
    else if (!track.hasBacklog) key.behindMs = undefined;
    key.isCounted ||= couldSend && outcome.kind !== "again" && outcome.kind !== "refused";
    key.knowsLag ||= outcome.kind === "rest" && isCaughtUp(key);
    if (isDue && outcome.kind !== "again") this.urgent.delete(key);
    this.afterVisit(key, outcome, couldSend);
    // A key that is blocked by an entry sends nothing. It can therefore only learn that another process skipped the
    // entry by querying the centre again.
    const isStuck = outcome.kind === "refused" || outcome.kind === "large";
    if (isStuck && key.failure?.isPaused && track.isOvertaken) track.doubt();
    if (maySend && (track.hasBacklog || !track.copy.isVerified)) key.peer?.wake();
    if (outcome.kind === "rest" || outcome.kind === "send") this.verifier.consider(key);
    this.confirmer.consider(key);
    this.pump();
  }

  /** Acts on the outcome of polling a key. `couldSend` tells whether that poll was allowed to send data. */
  private afterVisit(key: Key, outcome: Outcome, couldSend: boolean): void {
    const { track } = key;
    switch (outcome.kind) {
      case "again":
        if (key.readings < readingsMax) this.due.add(key);
        else this.failAtSite(key, cause("key-restless", { subject: track.source.key }), true);
        break;
      case "rest":
        if (key.failure?.retryGroup === unreadable) this.due.add(key);
        else if (!couldSend || track.waiting > 0) break;
        // While an outbox still needs a write, only that write can show that the centre accepts the key again.
        if (key.failure?.end === "centre" && !key.written && isUnconfirmed(key))
          void this.touch(key);
        else this.retries.succeed(key, key.written !== undefined);
        break;
      case "send":
        if (key.failure?.end === "site") this.retries.succeed(key);
        if (track.hasBacklog) this.due.add(key);
        void this.send(key, outcome.batch);
        break;
      case "large":
        // While a large entry waits to be resent, the key is still polled, so that it resumes as soon as someone
        // deletes the entry.
        if (
          key.erasures &&
          outcome.bytes >= key.erasures.entryBytes &&
          performance.now() < key.erasures.resendMs
        )
          this.retries.fail(
            key,
            { end: "centre", cause: key.erasures.cause, retryGroup: undefined },
            0,
          );
        else this.largeReads.enqueue(key, outcome.bytes);
        break;
      case "claim":
        key.rival = { untilMs: performance.now() + this.rivalMs, isLive: outcome.isLive };
        this.due.add(key);
        void this.send(key, outcome.batch);
        break;
      case "outranked":
        this.standBack(key);
        break;
      case "refused":
        this.failAtSite(key, outcome.cause, couldSend);
        break;
      case "gone":
        key.isGone = true;
        this.keys.delete(`${track.source.type} ${track.source.key}`);
        for (const queue of [this.urgent, this.due, this.toCount]) queue.delete(key);
        break;
      default:
        unreachable(outcome);
    }
  }

  /**
   * Holds the key back while another site with the same prefix writes to it at the centre. That writer may have been a
   * box that has since been replaced, so sending resumes once it has been silent for `rivalMs`.
   */
  private standBack(key: Key): void {
    const { track } = key;
    const { head } = track.copy;
    const nowMs = performance.now();
    if (key.outranked?.head !== head) key.outranked = { head, sinceMs: nowMs };
    if (nowMs < key.outranked.sinceMs + this.rivalMs) {
      this.retries.fail(key, { end: "centre", cause: outranked(key), retryGroup: "rival" }, 0);
      track.doubt();
    } else if (track.copy.isVerified) {
      void this.send(key, track.touch(""));
    }
  }

  private touch(key: Key): Promise<void> {
    return this.send(key, key.track.touch());
  }

  private async send(key: Key, batch: Batch): Promise<void> {
    const { track, peer } = key;
    const connection = peer?.connection;
    if (connection) connection.hasCarriedData = true;
    const isAlone = key.trial === "due";
    if (isAlone) key.trial = "sent";
    const reply = peer && (await this.line.run(peer, scripts[track.source.type], batch.words));
    if (isAlone) key.trial = "due";
    if (!peer || !reply) {
      if (batch.epoch === track.copy.epoch) track.doubt();
      return;
    }
    this.centre.note(peer, reply);
    const verdict = track.onReply(batch, reply);
    this.onVerdict(key, verdict, batch);
    if (verdict.kind !== "taken") return this.wake(key);
    this.sent += batch.items;
    if (track.outbox?.isEnabled) key.written = { connection, receipt: track.copy.receipt() };
    key.knowsLag ||= batch.isLast;
    if (batch.isLast) key.behindMs = track.waiting > 0 ? performance.now() : undefined;
    // Sending a part of a large entry does not count as a write, because it does not change the `head` field at the
    // centre.
    if (batch.kind !== "part") key.writtenMs = performance.now();
    if (batch.account !== undefined && key.failure?.end === "centre")
      this.retries.succeed(key, true);
    if (!isAlone) return;
    if (batch.kind !== "control") key.trial = undefined;
    this.wake(key);
  }

  /** `batch` is undefined if the verdict answers a query. */
  private onVerdict(key: Key, verdict: Verdict, batch?: Batch): void {
    if (verdict.kind === "taken") key.answeredOn = key.peer?.connection;
    if (verdict.kind === "taken" && verdict.labels?.length)
      this.onNotice(key, `${labelsNotice}: ${verdict.labels.join(" ")}`);
    if (verdict.kind === "rolledBack" || verdict.kind === "erased") {
      key.knowsLag = false;
      this.onNotice(key, resentNotice);
    }
    if (verdict.kind === "erased") this.retries.onErased(key, keepsVanishing(key));
    if (verdict.kind === "partsLost") this.retries.noteErasure(key, lacksRoom(key));
    if (verdict.kind !== "refused") return;
    // The first word of an error is its code.
    const [errorCode] = String(verdict.cause.values.error ?? "").split(" ");
    const retryGroup = `${key.peer && addressText(key.peer.address)} ${verdict.cause.code} ${errorCode}`;
    const wastedBytes = batch ? 2 * questionBytes + bytesOf(batch.words) : questionBytes;
    const isOfWrite = batch !== undefined;
    this.retries.fail(
      key,
      { end: "centre", cause: verdict.cause, retryGroup, isOfWrite },
      wastedBytes,
    );
    key.trial ??= "due";
    key.track.slowDown();
  }

  /**
   * Records a failure at the site. `isOfSending` means that it occurred while preparing to send. A later poll that only
   * counts the backlog cannot clear such a failure, but it does clear a plain read failure.
   */
  private failAtSite(key: Key, cause: Cause, isOfSending: boolean): void {
    key.readings = 0;
    key.knowsLag = false;
    this.urgent.delete(key);
    if (key.failure?.end === "centre" && key.failure.isPaused) return;
    this.retries.fail(
      key,
      { end: "site", cause, retryGroup: isOfSending ? undefined : unreadable },
      0,
    );
  }
}

export function randomName(): string {
  return crypto.getRandomValues(Buffer.alloc(6)).toString("hex");
}
