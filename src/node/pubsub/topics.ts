/**
 * Records which listener is subscribed to which name (pubsub.c). Listeners of a name are kept in the order in which
 * they subscribed. This is a core without I/O; pub/sub uses three: for channels, patterns and shard channels. Names are
 * Latin-1 text with one character per byte, so every byte string has an exact name.
 */
import { latin1 } from "../../base/bytes/bytes.ts";
import { globMatch, globStart } from "../../base/text/glob.ts";

export interface Topic<Listener> {
  readonly kind: TopicKind;
  readonly name: string;
  readonly listeners: ReadonlySet<Listener>;
  /** The start of each message to these listeners; see `messageHead`. */
  readonly head: Uint8Array;
  /** For a pattern: see `globStart`. */
  readonly start: number;
}

class OwnTopic<Listener> implements Topic<Listener> {
  readonly listeners = new Set<Listener>();
  readonly start: number;
  private headBytes: Uint8Array | undefined;

  constructor(
    readonly kind: TopicKind,
    readonly name: string,
  ) {
    this.start = kind === "pattern" ? globStart(name) : 0;
  }

  /** Created with the first message, because most of a large number of channels never get one. */
  get head(): Uint8Array {
    this.headBytes ??= messageHead(this.kind, this.name);
    return this.headBytes;
  }
}

export class Topics<Listener extends object> {
  private readonly byName = new Map<string, OwnTopic<Listener>>();
  private readonly namesOf = new Map<Listener, Set<string>>();
  /** Changes whenever a name gets its first listener or loses its last one. */
  version = 0;
  /** Roughly the memory of all subscriptions. */
  bytes = 0;

  constructor(private readonly kind: TopicKind = "channel") {}

  /** Number of names with listeners. */
  get size(): number {
    return this.byName.size;
  }

  /** Iterates in the order in which names got their first listener. */
  [Symbol.iterator](): IterableIterator<Topic<Listener>> {
    return this.byName.values();
  }

  get(name: string): Topic<Listener> | undefined {
    return this.byName.get(name);
  }

  /** Returns the names that match a pattern, or all names without one. */
  names(pattern?: string): string[] {
    const names = [...this.byName.keys()];
    return pattern === undefined ? names : names.filter((name) => globMatch(pattern, name));
  }

  /** Returns the number of listeners of this name. */
  listenerCount(name: string): number {
    return this.byName.get(name)?.listeners.size ?? 0;
  }

  /** Returns the number of names that this listener is subscribed to. */
  countOf(listener: Listener): number {
    return this.namesOf.get(listener)?.size ?? 0;
  }

  /** Returns the names that this listener is subscribed to, oldest first. */
  listOf(listener: Listener): string[] {
    return [...(this.namesOf.get(listener) ?? [])];
  }

  add(name: string, listener: Listener): void {
    let topic = this.byName.get(name);
    if (topic === undefined) {
      topic = new OwnTopic(this.kind, name);
      this.byName.set(name, topic);
      this.version++;
    }
    if (!topic.listeners.has(listener)) this.bytes += subscriptionBytes(name);
    topic.listeners.add(listener);
    const names = this.namesOf.get(listener);
    if (names === undefined) this.namesOf.set(listener, new Set([name]));
    else names.add(name);
  }

  remove(name: string, listener: Listener): void {
    const topic = this.byName.get(name);
    if (topic?.listeners.delete(listener) !== true) return;
    this.bytes -= subscriptionBytes(name);
    if (topic.listeners.size === 0) {
      this.byName.delete(name);
      this.version++;
    }
    const names = this.namesOf.get(listener);
    names?.delete(name);
    if (names?.size === 0) this.namesOf.delete(listener);
  }

  removeAll(listener: Listener): void {
    for (const name of this.listOf(listener)) this.remove(name, listener);
  }
}

/** Returns roughly what a subscription takes: its records, its name, and the head of its messages. */
export function subscriptionBytes(name: string): number {
  return 512 + 2 * name.length;
}

/** Channels are for SUBSCRIBE, patterns for PSUBSCRIBE, shard channels for SSUBSCRIBE. */
export type TopicKind = "channel" | "pattern" | "shardChannel";

/** The first word of a push: when a subscription begins, when it ends, and for each message. */
export const pushWords = {
  channel: { begin: "subscribe", end: "unsubscribe", message: "message" },
  pattern: { begin: "psubscribe", end: "punsubscribe", message: "pmessage" },
  shardChannel: { begin: "ssubscribe", end: "sunsubscribe", message: "smessage" },
} as const satisfies Record<TopicKind, { begin: string; end: string; message: string }>;

/** First byte of a push: RESP2 uses an array instead. In pub/sub the protocols differ otherwise only in null. */
export const pushMark = { 2: 0x2a, 3: 0x3e } as const;

/**
 * Returns the start of a message in RESP2, up to its payload. The payload follows as a bulk string. For a pattern the
 * channel comes before it, also as a bulk string.
 */
function messageHead(kind: TopicKind, name: string): Uint8Array {
  const word = pushWords[kind].message;
  const count = kind === "pattern" ? 4 : 3;
  return latin1(`*${count}\r\n$${word.length}\r\n${word}\r\n$${name.length}\r\n${name}\r\n`);
}
