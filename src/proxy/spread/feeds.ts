import { SlotState } from "../../../assembly/abi.ts";
import { concat } from "../../base/bytes/bytes.ts";
import { feedNamesPerCron, feedRefusedMs } from "../../base/limits.ts";
import { keyHashSlot } from "../../base/redis/hash-slot.ts";
import { bulk, encodeReply, push } from "../../base/redis/reply.ts";
import type { TopicKind } from "../../node/pubsub/topics.ts";
import { encodeCommand } from "../../resp/command.ts";
import { Link } from "../../resp/link.ts";
import type { Reply } from "../../resp/reply.ts";
import { ReplyEnds } from "../../resp/reply-ends.ts";
import { RequestSocket } from "../owners/request-socket.ts";
import type { Shard } from "../owners/shards.ts";
import { whyTurnedAway } from "../turning-away.ts";
import type { Asker } from "./asker.ts";
import { callOf, decode } from "./call.ts";
import type { Output } from "./output.ts";
import type { SideOutcome } from "./side-links.ts";

const kinds = ["channel", "pattern", "shardChannel"] as const;
const subscribes = {
  channel: "subscribe",
  pattern: "psubscribe",
  shardChannel: "ssubscribe",
} as const;
const kindOfMessage: Readonly<Record<string, TopicKind>> = {
  message: "channel",
  pmessage: "pattern",
  smessage: "shardChannel",
};
export const notification = /^__key(?:space|event)@/;

type Names = Record<TopicKind, Set<string>>;

interface Feed {
  readonly link: Link;
  readonly names: Names;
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
   * IDs of primaries that dropped an established subscription link, for example at their output buffer limit or on a
   * restart.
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
    for (const [id, { link, names, isConfirmed }] of this.feeds) {
      if (isConfirmed && link.loss?.code === "dropped") this.interrupted.add(id);
      for (const kind of kinds) {
        for (const name of names[kind]) {
          if (this.sourcesOf(kind, name, all).includes(id)) continue;
          names[kind].delete(name);
          link.write(encodeCommand([subscribes[kind].replace("sub", "unsub"), name]));
        }
      }
      if (shards.isSilent(id) || kinds.every((kind) => names[kind].size === 0)) link.close();
      if (link.loss !== undefined) this.feeds.delete(id);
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
    for (const { link } of this.feeds.values()) link.close();
    this.output.filter = undefined;
  }

  /**
   * Returns true if the subscriptions should be reconciled now. The more there are, the less often this happens, so
   * that the average work per cron run stays bounded. A lost link or a change of shards triggers it immediately.
   */
  private isComparisonDue(all: readonly Shard[]): boolean {
    const shards = all.map(({ id, slot }) => `${id} ${slot}`).join();
    const hasLoss = [...this.feeds.values()].some(
      ({ link, isConfirmed }) => isConfirmed && link.loss !== undefined,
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

  private subscribe(id: string, feed: Feed, kind: TopicKind, name: string): Promise<void> {
    const { link, names } = feed;
    return new Promise((resolve) =>
      link.subscribe(subscribes[kind], name, ({ type, text }) => {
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
    const { node, shards, owners } = parts;
    const nowMs = node.clock.steadyMs();
    if (nowMs - (this.refusedMs.get(id) ?? Number.NEGATIVE_INFINITY) < feedRefusedMs)
      return undefined;
    const options = {
      idleMsMax: shards.nodeTimeoutMs,
      // There is one request for each of the client's subscriptions.
      requestsMax: Number.POSITIVE_INFINITY,
      onMessage: (message: Reply): void => this.onMessage(feed, message),
      onLoss: (): void => {
        if (socket.ending?.kind !== "denied") return;
        this.refusedMs.set(id, nowMs);
        this.onDenied();
      },
    };
    const profile = { ...links.profile, protocol: 2, database: 0, noTouch: false } as const;
    const socket = new RequestSocket(profile, client.link.remoteAddress);
    const link = new Link(options, node, (events) => socket.reportingTo(events));
    const feed: Feed = { link, names: noNames(), isConfirmed: false };
    if (!owners.connect(id, socket)) return undefined;
    this.feeds.set(id, feed);
    return feed;
  }

  private onMessage({ names }: Feed, { items }: Reply): void {
    const { parts, client, links } = this.asker;
    const texts = items.map(({ text }) => text);
    const [word = "", name = ""] = texts;
    // The owner cancels a shard channel subscription when the slot moves away. Force a reconciliation to resubscribe.
    if (word === "sunsubscribe" && names.shardChannel.delete(name)) this.comparedShards = "";
    const kind = kindOfMessage[word];
    if (kind === undefined || !this.listens(kind, name)) return;
    if (kind === "pattern" && !notification.test(texts[2] ?? "")) return;
    const bytes = encodeReply(push(texts.map(bulk)), links.profile.protocol);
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
