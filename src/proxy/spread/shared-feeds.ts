/**
 * The subscriptions that this node has on other nodes. Clients with the same login share them, so each message crosses
 * the network once, and a client that does not read delays no other. `Feeds` uses them for one client.
 */
import { feedReplyMsMax } from "../../base/limits.ts";
import { bulk, encodeReply, type Protocol, push } from "../../base/redis/reply.ts";
import type { BareNode } from "../../node/bare-node.ts";
import type { TopicKind } from "../../node/pubsub/topics.ts";
import { type Done, Link, type Loss } from "../../resp/link.ts";
import type { Reply } from "../../resp/reply.ts";
import type { Identity } from "../owners/login.ts";
import type { Owners } from "../owners/owners.ts";
import { RequestSocket } from "../owners/request-socket.ts";

const subscribes = {
  channel: "subscribe",
  pattern: "psubscribe",
  shardChannel: "ssubscribe",
} as const;
export const unsubscribes = {
  channel: "unsubscribe",
  pattern: "punsubscribe",
  shardChannel: "sunsubscribe",
} as const;
const kindOfMessage: Readonly<Record<string, TopicKind>> = {
  message: "channel",
  pmessage: "pattern",
  smessage: "shardChannel",
};

export interface FeedMessage {
  readonly kind: TopicKind;
  /** The channel or pattern of the subscription. */
  readonly name: string;
  readonly channel: string;
  bytesIn(protocol: Protocol): Uint8Array;
}

export interface FeedListener {
  onMessage(message: FeedMessage): void;
  /** The owner has ended the subscription, because the channel's slot has moved away. */
  onCancelled(shardChannel: string): void;
  /** The owner has refused the login. */
  onDenied(): void;
}

interface Topic {
  readonly listeners: Set<FeedListener>;
  /** The owner's confirmation, or else those who wait for it. */
  answer: Reply | Done[];
}

/** One connection to an owner. It ends with its last listener. */
export class SharedFeed {
  private readonly link: Link;
  readonly socket: RequestSocket;
  readonly listeners = new Set<FeedListener>();
  /** Keyed by the kind and the name. */
  private readonly topics = new Map<string, Topic>();

  constructor(
    node: BareNode,
    { user, password }: Identity,
    private readonly onEnded: () => void,
  ) {
    this.socket = new RequestSocket(
      { user, password, protocol: 2, database: 0, noTouch: false },
      "",
    );
    const options = {
      idleMsMax: feedReplyMsMax,
      // There is one request for each subscription, and those of each client are bounded.
      requestsMax: Number.POSITIVE_INFINITY,
      onMessage: (message: Reply): void => this.onMessage(message),
      onLoss: (): void => this.onLoss(),
    };
    this.link = new Link(options, node, (events) => this.socket.reportingTo(events));
  }

  get loss(): Loss | undefined {
    return this.link.loss;
  }

  subscribe(listener: FeedListener, kind: TopicKind, name: string, done: Done): void {
    const key = `${kind} ${name}`;
    const known = this.loss === undefined ? this.topics.get(key) : undefined;
    if (known !== undefined) {
      known.listeners.add(listener);
      if (Array.isArray(known.answer)) known.answer.push(done);
      else done(known.answer);
      return;
    }
    const waiting = [done];
    const topic: Topic = { listeners: new Set([listener]), answer: waiting };
    this.topics.set(key, topic);
    this.link.subscribe(subscribes[kind], name, (outcome) => {
      if (outcome.type === "array") topic.answer = outcome;
      else if (this.topics.get(key) === topic) this.topics.delete(key);
      for (const each of waiting) each(outcome);
    });
  }

  unsubscribe(listener: FeedListener, kind: TopicKind, name: string): void {
    const key = `${kind} ${name}`;
    const listeners = this.topics.get(key)?.listeners;
    if (listeners?.delete(listener) !== true || listeners.size > 0) return;
    this.topics.delete(key);
    this.link.unsubscribe(unsubscribes[kind], name);
  }

  /** The listener must have ended its subscriptions. */
  leave(listener: FeedListener): void {
    if (!this.listeners.delete(listener) || this.listeners.size > 0) return;
    this.link.close();
    this.onEnded();
  }

  private onLoss(): void {
    this.onEnded();
    if (this.socket.ending?.kind !== "denied") return;
    for (const listener of [...this.listeners]) listener.onDenied();
  }

  private onMessage({ items }: Reply): void {
    const texts = items.map(({ text }) => text);
    const [word = "", name = ""] = texts;
    if (word === "sunsubscribe") this.onCancelled(name);
    const kind = kindOfMessage[word];
    if (kind === undefined) return;
    const encoded: Partial<Record<Protocol, Uint8Array>> = {};
    const bytesIn = (protocol: Protocol): Uint8Array => {
      encoded[protocol] ??= encodeReply(push(texts.map(bulk)), protocol);
      return encoded[protocol];
    };
    const message = { kind, name, channel: texts.at(-2) ?? "", bytesIn };
    for (const listener of this.topics.get(`${kind} ${name}`)?.listeners ?? [])
      listener.onMessage(message);
  }

  /** A subscription that is not confirmed yet is a new one. The owner has then cancelled only the former. */
  private onCancelled(name: string): void {
    const key = `shardChannel ${name}`;
    const topic = this.topics.get(key);
    if (topic === undefined || Array.isArray(topic.answer)) return;
    this.topics.delete(key);
    for (const listener of topic.listeners) listener.onCancelled(name);
  }
}

export class SharedFeeds {
  private readonly feeds = new Map<string, SharedFeed>();

  constructor(
    private readonly node: BareNode,
    private readonly owners: Owners,
  ) {}

  /**
   * Adds the listener to the feed from this node, or returns undefined if that node has failed. With `soleClientId`,
   * no other client shares the feed.
   */
  join(
    id: string,
    identity: Identity,
    listener: FeedListener,
    soleClientId?: number,
  ): SharedFeed | undefined {
    const key = JSON.stringify([id, identity.user, identity.password ?? 0, soleClientId]);
    const known = this.feeds.get(key);
    if (known !== undefined) {
      known.listeners.add(listener);
      return known;
    }
    const feed = new SharedFeed(this.node, identity, () => {
      if (this.feeds.get(key) === feed) this.feeds.delete(key);
    });
    feed.listeners.add(listener);
    this.feeds.set(key, feed);
    if (this.owners.connect(id, feed.socket)) return feed;
    feed.leave(listener);
    return undefined;
  }
}
