import { ClientFlag, Stat } from "../../../assembly/abi.ts";
import { Setting } from "../../../assembly/settings.ts";
import { readableKeys } from "../../acl/user.ts";
import { latin1, latin1Text } from "../../base/bytes/bytes.ts";
import { invalidationBatchBytes } from "../../base/limits.ts";
import type { AccessControl } from "../access/access.ts";
import type { Client, TrackingOptions } from "../clients/client.ts";
import type { Commons } from "../commons.ts";
import type { Publisher } from "../pubsub/publisher.ts";
import type { Scripts } from "../scripts/scripts.ts";
import { Broadcasts } from "./broadcasts.ts";
import { InvalidationMessages } from "./messages.ts";
import { Sweeper } from "./sweeper.ts";

/**
 * Client-side caching (CLIENT TRACKING). The engine knows who has read which key, and reports changes as key events.
 * This class knows what each client has asked for, and turns the events into messages.
 */
export class Tracking {
  /** True while messages or broadcasts may be waiting. */
  isFlushDue = false;
  /** About what the prefixes of all clients take. It counts as memory of clients. */
  private prefixMemoryBytes = 0;
  /** By the lower 32 bits of their IDs, which is what the engine keeps. */
  private readonly clients = new Map<number, Client>();
  private readonly broadcasts = new Broadcasts();
  private readonly messages: InvalidationMessages;
  private readonly sweeper: Sweeper;

  constructor(
    private readonly node: Commons,
    private readonly parts: {
      readonly publisher: Publisher;
      readonly access: AccessControl;
      readonly scripts: Scripts;
    },
    afterChanges: () => void,
  ) {
    this.messages = new InvalidationMessages(node, parts.publisher, parts.scripts);
    this.sweeper = new Sweeper(node, () => this.clients.size > 0, afterChanges);
    node.limits.addHolder(() => this.prefixMemoryBytes);
  }

  get clientCount(): number {
    return this.clients.size;
  }

  get prefixCount(): number {
    return this.broadcasts.size;
  }

  /** Replaces the client's options and adds to its prefixes. Returns false when memory is short. */
  enable(client: Client, options: TrackingOptions, added: readonly string[]): boolean {
    const { engine, limits } = this.node;
    const addedBytes = memoryOf(added);
    // Like subscriptions, prefixes leave half of the clients' memory for replies.
    if (addedBytes > 0 && addedBytes > limits.roomBytes - limits.shareBytes / 2) return false;
    if (!engine.tracking.open()) return false;
    this.prefixMemoryBytes += addedBytes;
    const { mode } = options;
    const { handle, tracking: before } = client;
    const prefixes = [...(before?.prefixes ?? []), ...added].sort();
    const prefixBytes = added.reduce((sum, { length }) => sum + length, before?.prefixBytes ?? 0);
    client.tracking = { ...options, prefixes, prefixBytes, isBroken: false };
    client.hasTracked = true;
    this.clients.set(client.id >>> 0, client);
    for (const prefix of added) this.broadcasts.add(client, prefix);
    if (mode === "bcast") engine.setSetting(Setting.Broadcasts, 1);
    engine.setClientFlag(handle, ClientFlag.Tracking, true);
    engine.setClientFlag(handle, ClientFlag.TracksReads, mode === "default" || mode === "optout");
    if (mode === "default") engine.setClientFlag(handle, ClientFlag.Caching, false);
    return true;
  }

  disable(client: Client): void {
    if (client.tracking === undefined) return;
    const { engine } = this.node;
    for (const prefix of client.tracking.prefixes) this.broadcasts.remove(client, prefix);
    this.prefixMemoryBytes -= memoryOf(client.tracking.prefixes);
    if (this.broadcasts.size === 0) engine.setSetting(Setting.Broadcasts, 0);
    client.tracking = undefined;
    this.clients.delete(client.id >>> 0);
    const flags = ClientFlag.Tracking | ClientFlag.TracksReads | ClientFlag.Caching;
    engine.setClientFlag(client.handle, flags, false);
    if (this.clients.size === 0) this.sweeper.request(false);
  }

  onClientClosed(client: Client): void {
    if (!client.hasTracked) return;
    this.disable(client);
    this.sweeper.request(false);
  }

  /** Clients also cache that a key is missing. No deletion would invalidate that when its slot leaves. */
  onSlotsLeft(): void {
    if (this.clients.size > 0) this.sweeper.request(true);
  }

  /** Applies `tracking-table-max-keys`. */
  setLimit(keys: number): void {
    this.node.engine.setSetting(Setting.TrackedKeysMax, keys);
    if (this.clients.size > 0) this.sweeper.trim();
  }

  // Key events. `writer` is the ID of the client that has changed the key, or 0.

  onInvalidated(key: Uint8Array, writer: number, readers: readonly number[]): void {
    const keys = encodeKeys([latin1Text(key)]);
    for (const id of readers) {
      const client = this.clients.get(id);
      if (client?.tracking === undefined || client.tracking.mode === "bcast") continue;
      if (id !== writer || !client.tracking.noLoop) this.messages.add(client, keys);
    }
  }

  onChanged(key: Uint8Array, writer: number): void {
    this.broadcasts.onChanged(latin1Text(key), writer);
    if (this.broadcasts.waitingBytes > invalidationBatchBytes) this.broadcast();
  }

  invalidateAll(): void {
    for (const client of this.clients.values()) this.messages.add(client, undefined);
  }

  /** Sends what the key events have caused. Broadcasts follow when all sockets that are readable now have been read. */
  afterEvents(): void {
    if (this.clients.size === 0 && !this.messages.hasWaiting) return;
    const { engine, system } = this.node;
    if (engine.counters.stat(Stat.InvalidationLost) !== 0) {
      engine.counters.resetStat(Stat.InvalidationLost);
      this.invalidateAll();
    }
    this.messages.flush();
    const hasWaiting = this.messages.hasWaiting || this.broadcasts.waitingBytes > 0;
    if (this.isFlushDue || !hasWaiting) return;
    this.isFlushDue = true;
    system.soon(() => {
      this.isFlushDue = false;
      this.broadcast();
      this.messages.flush();
    });
  }

  /** Sends the messages that have waited for the replies of the current client. */
  afterReplies(client: Client): void {
    this.messages.flush(client);
  }

  private broadcast(): void {
    this.broadcasts.take((clients, names) => {
      const keys = encodeKeys(names);
      for (const client of clients) {
        // A prefix must not show the names of other users' keys.
        const user = client.user === undefined ? undefined : this.parts.access.user(client.user);
        const shown = user === undefined ? [] : readableKeys(user, names);
        if (shown.length > 0) this.messages.add(client, shown === names ? keys : encodeKeys(shown));
      }
    });
  }
}

function encodeKeys(keys: readonly string[]): Uint8Array {
  let text = `*${keys.length}\r\n`;
  for (const key of keys) text += `$${key.length}\r\n${key}\r\n`;
  return latin1(text);
}

/** A prefix has a record with a set and a map, of about this size. */
const bytesPerPrefix = 400;

function memoryOf(prefixes: readonly string[]): number {
  return prefixes.reduce((sum, { length }) => sum + length + bytesPerPrefix, 0);
}
