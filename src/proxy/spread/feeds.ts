import { SlotState } from "../../../assembly/abi.ts";
import { concat } from "../../base/bytes/bytes.ts";
import { feedNamesPerCron, feedRefusedMs } from "../../base/limits.ts";
import { keyHashSlot } from "../../base/redis/hash-slot.ts";
import type { TopicKind } from "../../node/pubsub/topics.ts";
import { ReplyEnds } from "../../resp/reply-ends.ts";
import type { Shard } from "../owners/shards.ts";
import { whyTurnedAway } from "../turning-away.ts";
import type { Asker } from "./asker.ts";
import { callOf, decode } from "./call.ts";
import type { Output } from "./output.ts";
import {
  type FeedListener,
  type FeedMessage,
  type SharedFeed,
  unsubscribes,
} from "./shared-feeds.ts";
import type { SideOutcome } from "./side-links.ts";

const kinds = ["channel", "pattern", "shardChannel"] as const;
export const notification = /^__key(?:space|event)@/;

type Names = Record<TopicKind, Set<string>>;

/** One client's share of a feed. */
interface Feed {
  readonly shared: SharedFeed;
  readonly listener: FeedListener;
  readonly names: Names;
  /** Resolves when the owner has checked the client's login. Undefined if the feed was opened with that login. */
  readonly checked: Promise<unknown> | undefined;
  isConfirmed: boolean;
}

/**
 * The subscriptions that the proxy opens on other nodes on behalf of one client. Ordinary pub/sub messages arrive over
 * the cluster bus, but keyspace notifications and shard channel messages never leave their shard.
 */
export class Feeds {
  private readonly wanted = noNames();
  private readonly feeds = new Map<string, Feed>();
  /**
   * IDs of primaries whose established feed was lost, for example at their output buffer limit or on a restart.
   */
  private readonly interrupted = new Set<string>();
  /** The time at which each node last refused the client's login, keyed by node ID. */
  private readonly refusedMs = new Map<string, number>();
  /**
   * The shard layout when the subscriptions were last reconciled. `credit` is the number of subscriptions that may be
   * checked now; it grows with each cron run.
   */
  private comparedShards = "";
  private credit = 0;

  constructor(
    private readonly asker: Asker,
    private readonly output: Output,
    private readonly onDenied: () => void,
  ) {
    const { queries } = asker.parts.shards;
    // Drop local keyspace notifications on a replica. It emits its own for replicated writes, and they differ from the
    // primary's.
    output.filter = (bytes) =>
      queries.node(queries.myId)?.isPrimary === false ? withoutNotifications(bytes) : bytes;
  }

  /**
   * Subscribes to these names on the relevant nodes. Resolves when the nodes have answered, so that no later event is
   * missed.
   */
  add(kind: TopicKind, names: readonly string[]): Promise<unknown> {
    for (const name of names) this.wanted[kind].add(name);
    const all = kind === "shardChannel" ? [] : this.asker.parts.shards.all();
    return Promise.all(this.subscribeAll(kind, names, all));
  }

  /**
   * Reconciles the subscriptions on other nodes with the current shards. If `forgets` is true, also drops the names to
   * which the client is no longer subscribed. Returns false if no subscriptions remain.
   */
  follow(all: readonly Shard[], forgets: boolean): boolean {
    const { shards } = this.asker.parts;
    if (!this.isComparisonDue(all)) return true;
    for (const kind of kinds)
      for (const name of this.wanted[kind])
        if (forgets && !this.listens(kind, name)) this.wanted[kind].delete(name);
    for (const [id, { shared, listener, names, isConfirmed }] of this.feeds) {
      if (isConfirmed && shared.loss !== undefined) this.interrupted.add(id);
      for (const kind of kinds) {
        for (const name of names[kind]) {
          if (this.sourcesOf(kind, name, all).includes(id)) continue;
          names[kind].delete(name);
          shared.unsubscribe(listener, kind, name);
        }
      }
      const isUnused = kinds.every((kind) => names[kind].size === 0);
      if (isUnused || shards.isSilent(id) || shared.loss !== undefined) this.leave(id);
    }
    for (const id of this.interrupted)
      if (!all.some((shard) => shard.id === id)) this.interrupted.delete(id);
    for (const kind of kinds) this.subscribeAll(kind, this.wanted[kind], all);
    return kinds.some((kind) => this.wanted[kind].size > 0);
  }

  /**
   * Closes the client if a node that supplies its messages now refuses its login. This needs a separate check, because
   * an open subscription link stays logged in when its user is changed.
   */
  checkLogin(): void {
    const { parts, links, client } = this.asker;
    const onOutcome = ({ kind, reply }: SideOutcome): void => {
      const isRevoked = kind === "denied" && whyTurnedAway(decode(reply).text) === "wrongPassword";
      if (!isRevoked || client.closed) return;
      this.output.addMessage(reply, 0, reply.length);
      this.output.closeAfterSending();
    };
    // HELLO is used for the check because it requires no ACL permission.
    for (const id of new Set([...this.feeds.keys(), ...this.refusedMs.keys()]))
      void parts.sideLinks.ask(id, links.profile, callOf(["HELLO"], -1)).then(onOutcome);
  }

  close(): void {
    for (const id of this.feeds.keys()) this.leave(id);
    this.output.filter = undefined;
  }

  private leave(id: string): void {
    const feed = this.feeds.get(id);
    if (feed === undefined) return;
    const { shared, listener, names } = feed;
    this.feeds.delete(id);
    if (shared.listeners.size > 1)
      for (const kind of kinds)
        for (const name of names[kind]) shared.unsubscribe(listener, kind, name);
    shared.leave(listener);
  }

  /**
   * Returns true if the subscriptions should be reconciled now. The more there are, the less often this happens, so
   * that the average work per cron run stays bounded. A lost link or a change of shards triggers it immediately.
   */
  private isComparisonDue(all: readonly Shard[]): boolean {
    const shards = all.map(({ id, slot }) => `${id} ${slot}`).join();
    const hasLoss = [...this.feeds.values()].some(
      ({ shared, isConfirmed }) => isConfirmed && shared.loss !== undefined,
    );
    const count = kinds.reduce((sum, kind) => sum + this.wanted[kind].size, 0);
    this.credit += feedNamesPerCron;
    if (this.credit < count && !hasLoss && shards === this.comparedShards) return false;
    this.comparedShards = shards;
    this.credit = 0;
    return true;
  }

  private listens(kind: TopicKind, name: string): boolean {
    const { parts, client } = this.asker;
    return parts.node.publisher.topics(kind).get(name)?.listeners.has(client) === true;
  }

  /**
   * Returns the nodes on which this name must be subscribed, because their messages would not otherwise reach this
   * node.
   */
  private sourcesOf(kind: TopicKind, name: string, all: readonly Shard[]): string[] {
    const { node, shards } = this.asker.parts;
    if (!this.wanted[kind].has(name)) return [];
    if (kind !== "shardChannel")
      return all.map(({ id }) => id).filter((id) => id !== shards.queries.myId);
    const slot = keyHashSlot(name);
    const state = node.engine.slots.statesView()[slot] as number;
    const owner = shards.queries.ownerOf(slot);
    return owner === null || (state & (SlotState.Owned | SlotState.OfPrimary)) !== 0 ? [] : [owner];
  }

  private subscribeAll(
    kind: TopicKind,
    names: Iterable<string>,
    all: readonly Shard[],
  ): Promise<unknown>[] {
    const answers: Promise<unknown>[] = [];
    for (const name of names) {
      for (const id of this.sourcesOf(kind, name, all)) {
        const feed = this.feeds.get(id) ?? this.open(id);
        if (feed === undefined || feed.names[kind].has(name)) continue;
        feed.names[kind].add(name);
        answers.push(this.subscribe(id, feed, kind, name));
      }
    }
    return answers;
  }

  private async subscribe(id: string, feed: Feed, kind: TopicKind, name: string): Promise<void> {
    const { shared, listener, names, checked } = feed;
    if (checked !== undefined) await checked;
    if (this.feeds.get(id) !== feed || !names[kind].has(name)) return;
    return new Promise((resolve) =>
      shared.subscribe(listener, kind, name, ({ type, text }) => {
        if (type === "error" && !text.startsWith("NOPERM")) names[kind].delete(name);
        if (type === "array") feed.isConfirmed = true;
        // Messages may have been lost during the interruption. Disconnect the client, as a standalone server would have
        // done, so that it finds out.
        if (type === "array" && this.interrupted.has(id)) this.output.closeAfterSending();
        resolve();
      }),
    );
  }

  private open(id: string): Feed | undefined {
    const { parts, links, client } = this.asker;
    const nowMs = parts.node.clock.steadyMs();
    if (nowMs - (this.refusedMs.get(id) ?? Number.NEGATIVE_INFINITY) < feedRefusedMs)
      return undefined;
    const names = noNames();
    const listener: FeedListener = {
      onMessage: (message) => this.onMessage(message),
      // Forces a reconciliation, which subscribes at the new owner.
      onCancelled: (name) => {
        if (names.shardChannel.delete(name)) this.comparedShards = "";
      },
      onDenied: () => {
        this.refusedMs.set(id, nowMs);
        this.onDenied();
      },
    };
    // If the user may not unsubscribe, subscriptions end only with the feed, and would pile up in a shared one.
    const mayShare = Object.values(unsubscribes).every((name) => this.asker.mayRun([name]));
    const soleClientId = mayShare ? undefined : client.id;
    const shared = parts.sharedFeeds.join(id, links.profile, listener, soleClientId);
    if (shared === undefined) return undefined;
    // A feed stays logged in when its user is changed, so a client that joins it must pass a check of its own.
    const checked =
      shared.socket.isReady && shared.listeners.size > 1 ? this.check(id, listener) : undefined;
    const feed: Feed = { shared, listener, names, checked, isConfirmed: false };
    this.feeds.set(id, feed);
    return feed;
  }

  private async check(id: string, listener: FeedListener): Promise<void> {
    const { parts, links } = this.asker;
    const { kind } = await parts.sideLinks.ask(id, links.profile, callOf(["HELLO"], -1));
    if (kind === "answered" || this.feeds.get(id)?.listener !== listener) return;
    this.leave(id);
    if (kind === "denied") listener.onDenied();
  }

  private onMessage({ kind, name, channel, bytesIn }: FeedMessage): void {
    const { parts, client, links } = this.asker;
    if (!this.listens(kind, name) || (kind === "pattern" && !notification.test(channel))) return;
    const bytes = bytesIn(links.profile.protocol);
    this.output.addMessage(bytes, 0, bytes.length);
    client.pushedBytes += bytes.length;
    if (this.output.pendingBytes > 0) parts.node.limits.checkOutput(client);
  }
}

function noNames(): Names {
  return { channel: new Set(), pattern: new Set(), shardChannel: new Set() };
}

/**
 * Returns true if the subscription may need messages from other nodes: it is a shard channel, or a channel or pattern
 * that may match keyspace notifications.
 */
export function needsFeed(kind: TopicKind, name: string): boolean {
  if (kind === "shardChannel" || notification.test(name)) return true;
  const literal = kind === "pattern" ? /^[^*?[\\]*(?=[*?[\\])/.exec(name)?.[0] : undefined;
  return (
    literal !== undefined && ["__keyspace@", "__keyevent@"].some((it) => it.startsWith(literal))
  );
}

/**
 * Removes keyspace notifications from this node's output. Relies on the node never splitting a message across writes.
 */
function withoutNotifications(bytes: Uint8Array): Uint8Array {
  const ends = new ReplyEnds();
  const kept: Uint8Array[] = [];
  let at = 0;
  for (let end = ends.find(bytes, 0, bytes.length); end > 0 && !ends.isInvalid;) {
    const frame = bytes.subarray(at, end);
    const { items } = decode(frame);
    const isMessage = /^p?message$/.test(items[0]?.text ?? "");
    if (!isMessage || !notification.test(items.at(-2)?.text ?? "")) kept.push(frame);
    at = end;
    end = ends.find(bytes, at, bytes.length);
  }
  return concat([...kept, bytes.subarray(at)]);
}
