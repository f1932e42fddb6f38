import { ClientFlag, Client as Field, Frame, Notify } from "../../../assembly/abi.ts";
import { Redis } from "../../../assembly/settings.ts";
import { ByteSink } from "../../base/bytes/byte-sink.ts";
import { concat, latin1 } from "../../base/bytes/bytes.ts";
import {
  modestClientBytes,
  outboxBytesMax,
  outboxCopiedBytesMax,
  routeNameBytesMax,
} from "../../base/limits.ts";
import {
  bulk,
  encodeReply,
  integer,
  nullValue,
  type Protocol,
  push,
  ReplyEncoder,
} from "../../base/redis/reply.ts";
import { reportsAtLeast } from "../../config/reported-version.ts";
import type { Client } from "../clients/client.ts";
import type { Commons } from "../commons.ts";
import { noteGarbage } from "../system.ts";
import { MessageLog } from "./message-log.ts";
import { Routes } from "./routes.ts";
import { pushWords, subscriptionBytes, type Topic, type TopicKind, Topics } from "./topics.ts";

/**
 * Delivers pub/sub messages to this node's clients. Each message is encoded once for all receivers. The current client
 * gets its messages after the reply to its command, transaction or script, or immediately if the node reports a Redis
 * version before 7.2. Every other client gets its messages batched in one write, either after all currently readable
 * sockets have been read, or before its next reply.
 */
export class Publisher {
  /** `notify-keyspace-events`, as a sum of `Notify` bits. */
  notifyEvents = 0;
  readonly channels = new Topics<Client>("channel");
  readonly patterns = new Topics<Client>("pattern");
  readonly shardChannels = new Topics<Client>("shardChannel");
  /** The clients with a subscription of any kind. */
  readonly subscribers = new Set<Client>();
  private readonly log = new MessageLog<Topic<Client>>();
  /**
   * For each client, the offset in the log up to which it needs nothing: it has those messages, or was not subscribed
   * yet.
   */
  private readonly sentUpTo = new Map<Client, number>();
  /** Bytes of the log, counted once per listener. */
  private copiedBytes = 0;
  /** Messages that wait for the end of a reply. They count for the output limit of their client. */
  private readonly held = new Map<Client, ByteSink>();
  holdsMessages = false;
  private flushDue = false;
  private readonly batch = new Uint8Array(batchBytes);
  private readonly encoder = new ReplyEncoder();
  private readonly routes = new Routes(this.channels, this.patterns);
  /** Apart from `routes`, because its channel mostly stays the same while that of the key changes. */
  private readonly eventRoutes = new Routes(this.channels, this.patterns);
  private readonly shardRoutes = new Routes(this.shardChannels);
  /** The channels and messages of a key event, and the lengths of their parts that the next one may use again. */
  private readonly notice = new ByteSink();
  private noticed = { database: -1, event: "", eventAt: 0, keyspaceAt: 0, keyAt: 0 };
  private readonly flushNow = (): void => {
    this.flushDue = false;
    for (const client of this.held.keys())
      if (!this.node.clients.call.isCurrent(client)) this.release(client);
    this.flush();
  };

  constructor(
    private readonly node: Commons,
    /** Sends the replies that the engine has for the current client. */
    private readonly flushReplies: (client: Client) => void,
  ) {
    node.limits.addHolder(() => this.subscribedBytes);
  }

  private get subscribedBytes(): number {
    return this.channels.bytes + this.patterns.bytes + this.shardChannels.bytes;
  }

  topics(kind: TopicKind): Topics<Client> {
    if (kind === "channel") return this.channels;
    return kind === "pattern" ? this.patterns : this.shardChannels;
  }

  // Messages.

  /** Sends a message to all listeners on this node. Returns the number of deliveries. */
  publish(channel: Uint8Array, message: Uint8Array): number {
    return this.publishBytes(
      false,
      concat([channel, message]),
      0,
      channel.length,
      channel.length,
      message.length,
    );
  }

  /** Does the same with parts of a larger array, or for a shard channel. */
  publishBytes(
    isSharded: boolean,
    bytes: Uint8Array,
    channelAt: number,
    channelLength: number,
    at: number,
    length: number,
  ): number {
    if (this.subscribers.size === 0) return 0;
    let receivers = 0;
    for (const topic of (isSharded ? this.shardRoutes : this.routes).of(
      bytes,
      channelAt,
      channelLength,
    )) {
      receivers += topic.listeners.size;
      this.add(topic, bytes, channelAt, channelLength, at, length, true);
    }
    return receivers;
  }

  /** Publishes a key event (notify.c). */
  notify(database: number, key: Uint8Array, event: string): void {
    if (this.channels.size + this.patterns.size === 0) return;
    const { notice, notifyEvents } = this;
    if (notice.length === 0 || database !== this.noticed.database || event !== this.noticed.event) {
      notice.length = 0;
      notice.append(`__keyevent@${database}__:${event}`);
      const keyspaceAt = notice.length;
      notice.append(`__keyspace@${database}__:`);
      this.noticed = {
        database,
        event,
        eventAt: keyspaceAt - event.length,
        keyspaceAt,
        keyAt: notice.length,
      };
    }
    const { eventAt, keyspaceAt, keyAt } = this.noticed;
    notice.length = keyAt;
    notice.append(key);
    const { buffer, length } = notice;
    if ((notifyEvents & Notify.Keyspace) !== 0) {
      for (const topic of this.routes.of(buffer, keyspaceAt, length - keyspaceAt))
        this.add(topic, buffer, keyspaceAt, length - keyspaceAt, eventAt, event.length, false);
    }
    if ((notifyEvents & Notify.Keyevent) !== 0) {
      for (const topic of this.eventRoutes.of(buffer, 0, keyspaceAt))
        this.add(topic, buffer, 0, keyspaceAt, keyAt, length - keyAt, false);
    }
    if (length > batchBytes) notice.clear(0);
    if (length > routeNameBytesMax) noteGarbage(this.node.system, length);
  }

  /** Adds a message to the log. */
  private add(
    topic: Topic<Client>,
    bytes: Uint8Array,
    channelAt: number,
    channelLength: number,
    at: number,
    length: number,
    afterReplies: boolean,
  ): void {
    const { log, node } = this;
    const { head, listeners } = topic;
    const own = ifListening(node.clients.call.client, listeners);
    const outer = ifListening(node.clients.call.outer, listeners);
    if (own?.kind === "pubsub" && reportsAtLeast(node.configuration, Redis.V7_2)) this.hold(own);
    else if (own !== undefined && afterReplies) this.flushReplies(own);
    const size = head.length + (topic.kind === "pattern" ? channelLength + 32 : 0) + length + 32;
    const copied = listeners.size * size;
    if (this.copiedBytes + copied > outboxCopiedBytesMax || log.length + size > outboxBytesMax) {
      this.flush();
    }
    this.copiedBytes += copied;
    log.begin(topic, size);
    log.put(head, 0, head.length);
    if (topic.kind === "pattern") log.putBulk(bytes, channelAt, channelLength);
    log.putBulk(bytes, at, length);
    log.end();
    this.schedule();
    if (own !== undefined) this.flushTo(own);
    if (outer !== undefined) this.flushTo(outer);
  }

  private hold(client: Client): void {
    if (this.held.has(client)) return;
    this.flushTo(client);
    this.held.set(client, new ByteSink());
    this.holdsMessages = true;
  }

  /** True if messages are held, and no transaction or script is running. */
  get isReleaseDue(): boolean {
    return this.holdsMessages && this.node.engine.frameWord(Frame.InsideExec) === 0;
  }

  /** Sends the messages that were held. The client's replies must have been sent. */
  release(client: Client): void {
    const sink = this.held.get(client);
    if (sink === undefined) return;
    this.held.delete(client);
    this.holdsMessages = this.held.size > 0;
    this.write(client, sink.bytes(), 0, sink.length);
  }

  private schedule(): void {
    if (this.flushDue) return;
    this.flushDue = true;
    this.node.system.soon(this.flushNow);
  }

  /** Called before the client is sent anything else. */
  flushTo(client: Client): void {
    if (client.kind !== "normal") this.sendWaiting(client);
  }

  /** Sends the client all waiting messages. Afterwards its subscriptions may change. */
  private sendWaiting(client: Client): void {
    const { log } = this;
    if (log.length === 0) return;
    const from = this.sentUpTo.get(client) ?? 0;
    let first = log.segmentCount;
    while (first > 0 && log.endOf(first - 1) > from) first--;
    const ranges: number[] = [];
    for (let segment = first; segment < log.segmentCount; segment++) {
      if (log.topicAt(segment).listeners.has(client)) this.addRange(ranges, client, segment);
    }
    this.sentUpTo.set(client, log.length);
    if (ranges.length === 0) return;
    const protocol = this.protocolOf(client);
    if (protocol === 3) log.mark(3, ranges[0] as number);
    this.sendRanges(client, ranges);
    if (protocol === 3) log.mark(2, ranges[0] as number);
  }

  /** Sends all waiting messages. */
  flush(): void {
    const { log } = this;
    if (log.segmentCount === 1) this.flushSegment();
    else if (log.segmentCount > 1) this.flushSegments();
    log.clear();
    this.sentUpTo.clear();
    this.copiedBytes = 0;
  }

  /** Sends the log when it has only one segment, so that all messages go to the same listeners. */
  private flushSegment(): void {
    const { log } = this;
    const { listeners } = log.topicAt(0);
    let modern = 0;
    for (const client of listeners) {
      if (this.protocolOf(client) === 3) modern++;
      else this.sendUnsent(client);
    }
    if (modern === 0) return;
    log.mark(3, 0);
    for (const client of listeners) if (this.protocolOf(client) === 3) this.sendUnsent(client);
  }

  private sendUnsent(client: Client): void {
    const start = this.sentUpTo.size === 0 ? 0 : (this.sentUpTo.get(client) ?? 0);
    this.write(client, this.log.bytes, start, this.log.length - start);
  }

  private flushSegments(): void {
    const { log } = this;
    const all = new Map<Client, number[]>();
    for (let segment = 0; segment < log.segmentCount; segment++) {
      for (const client of log.topicAt(segment).listeners) {
        const ranges = all.get(client) ?? [];
        if (ranges.length === 0) all.set(client, ranges);
        this.addRange(ranges, client, segment);
      }
    }
    let modern = 0;
    for (const [client, ranges] of all) {
      if (this.protocolOf(client) === 3) modern++;
      else this.sendRanges(client, ranges);
    }
    if (modern === 0) return;
    log.mark(3, 0);
    for (const [client, ranges] of all) {
      if (this.protocolOf(client) === 3) this.sendRanges(client, ranges);
    }
  }

  /**
   * Adds the part of a segment that the client has not received: pairs of start and end, where adjacent ranges are
   * joined.
   */
  private addRange(ranges: number[], client: Client, segment: number): void {
    const start = Math.max(this.log.startOf(segment), this.sentUpTo.get(client) ?? 0);
    const end = this.log.endOf(segment);
    if (start >= end) return;
    if (ranges.length > 0 && ranges[ranges.length - 1] === start) ranges[ranges.length - 1] = end;
    else ranges.push(start, end);
  }

  /** Sends ranges of the log. Small ranges are combined into one write. */
  private sendRanges(client: Client, ranges: readonly number[]): void {
    const { batch, log } = this;
    let length = 0;
    for (let index = 0; index < ranges.length; index += 2) {
      const start = ranges[index] as number;
      const size = (ranges[index + 1] as number) - start;
      if (length + size > batch.length || ranges.length === 2) {
        this.write(client, batch, 0, length);
        length = 0;
      }
      if (size > batch.length || ranges.length === 2) {
        this.write(client, log.bytes, start, size);
        continue;
      }
      batch.set(log.bytes.subarray(start, start + size), length);
      length += size;
    }
    this.write(client, batch, 0, length);
  }

  private write(client: Client, bytes: Uint8Array, offset: number, length: number): void {
    if (length === 0 || client.closed || client.isCutOff) return;
    const sink = this.holdsMessages ? this.held.get(client) : undefined;
    if (sink !== undefined) {
      const { limits } = this.node;
      const room = Math.min(limits.ownRoom(client), Math.max(limits.roomBytes, modestClientBytes));
      if (sink.length + length > room) limits.closeForOutput(client);
      else sink.append(bytes.subarray(offset, offset + length));
      return;
    }
    const { stats } = this.node.diagnostics;
    client.pushedBytes += length;
    client.link.send(bytes, offset, length);
    stats.netOutputBytes += length;
    stats.writes++;
    // Closes a subscriber that does not read, once too much output waits: client-output-buffer-limit pubsub.
    if (client.link.pendingBytes > 0) this.node.limits.checkOutput(client);
  }

  private protocolOf(client: Client): Protocol {
    return this.node.engine.clientWord(client.handle, Field.Protocol) === 3 ? 3 : 2;
  }

  // Subscriptions.

  /** Returns an error if memory has no room for these subscriptions. All together get half of what clients may hold. */
  refusalOf(client: Client, kind: TopicKind, names: readonly string[]): string | undefined {
    const added = names.filter((name) => !this.topics(kind).get(name)?.listeners.has(client));
    const bytes = added.reduce((sum, name) => sum + subscriptionBytes(name), this.subscribedBytes);
    if (bytes <= this.node.limits.shareBytes / 2) return undefined;
    return "OOM there is not enough memory for more subscriptions";
  }

  subscribe(client: Client, kind: TopicKind, name: string): void {
    this.sendWaiting(client);
    this.topics(kind).add(name, client);
    if (!this.subscribers.has(client)) this.updateSubscribed(client);
    this.confirm(client, pushWords[kind].begin, name, this.countFor(client, kind));
  }

  unsubscribe(client: Client, kind: TopicKind, name: string): void {
    // Messages that were published before the end of a subscription are sent first.
    this.sendWaiting(client);
    this.topics(kind).remove(name, client);
    const count = this.countFor(client, kind);
    this.confirm(client, pushWords[kind].end, name, count);
    if (count === 0) this.updateSubscribed(client);
  }

  unsubscribeAll(client: Client, kind: TopicKind): void {
    const names = this.topics(kind).listOf(client);
    for (const name of names) this.unsubscribe(client, kind, name);
    if (names.length > 0) return;
    this.confirm(client, pushWords[kind].end, null, this.countFor(client, kind));
    this.updateSubscribed(client);
  }

  /** Ends all subscriptions without a reply, after RESET or the end of the connection. */
  forget(client: Client): void {
    if (!client.closed) this.sendWaiting(client);
    this.sentUpTo.delete(client);
    if (!this.subscribers.delete(client)) return;
    this.channels.removeAll(client);
    this.patterns.removeAll(client);
    this.shardChannels.removeAll(client);
  }

  get hasShardChannels(): boolean {
    return this.shardChannels.size > 0;
  }

  /**
   * Ends subscriptions to the channels of these slots, which have moved to other nodes, and notifies the subscribers.
   */
  unsubscribeSlots(slots: ReadonlySet<number>): void {
    for (const { name, listeners } of [...this.shardChannels]) {
      if (!slots.has(this.node.engine.slots.ofKey(latin1(name)))) continue;
      // The subscriptions of a plain client follow the slot.
      for (const client of [...listeners])
        if (client.plain !== "one slot") this.unsubscribe(client, "shardChannel", name);
    }
  }

  /** Returns the number of channels, patterns and shard channels that this client is subscribed to. */
  countsOf(client: Client): readonly [number, number, number] {
    const { channels, patterns, shardChannels } = this;
    return [channels.countOf(client), patterns.countOf(client), shardChannels.countOf(client)];
  }

  /** Returns the count for the reply: shard channels are counted separately. */
  private countFor(client: Client, kind: TopicKind): number {
    if (kind === "shardChannel") return this.shardChannels.countOf(client);
    return this.channels.countOf(client) + this.patterns.countOf(client);
  }

  private updateSubscribed(client: Client): void {
    const subscribed = this.countFor(client, "channel") + this.countFor(client, "shardChannel") > 0;
    if (subscribed) this.subscribers.add(client);
    else this.subscribers.delete(client);
    if (subscribed && client.kind === "normal") client.kind = "pubsub";
    else if (!subscribed && client.kind === "pubsub") client.kind = "normal";
    this.node.engine.setClientFlag(client.handle, ClientFlag.Subscribed, subscribed);
  }

  /** Sends a confirmation. Pushes are sent whatever CLIENT REPLY is set to. */
  private confirm(client: Client, word: string, name: string | null, count: number): void {
    const { node } = this;
    const items = [bulk(word), name === null ? nullValue : bulk(name), integer(count)];
    const reply = push(items);
    const protocol = this.protocolOf(client);
    const silent = ClientFlag.ReplyOff | ClientFlag.ReplySkip;
    const muted = (node.engine.clientFlags(client.handle) & silent) !== 0;
    if (node.clients.call.isCurrent(client) && !muted) {
      const { buffer, length } = this.encoder.encode(reply, protocol);
      if (!node.engine.replies.append(buffer, length)) node.clients.drop(client);
      return;
    }
    if (node.clients.call.isCurrent(client)) this.flushReplies(client);
    this.flushTo(client);
    const bytes = encodeReply(reply, protocol);
    this.write(client, bytes, 0, bytes.length);
  }
}

/** Small enough to be copied quickly, large enough that the cost of the system call does not matter. */
const batchBytes = 64 * 1024;

/** Returns the client if it is one of the listeners. */
function ifListening(
  client: Client | undefined,
  listeners: ReadonlySet<Client>,
): Client | undefined {
  if (client === undefined || client.kind === "normal") return undefined;
  return listeners.has(client) ? client : undefined;
}
