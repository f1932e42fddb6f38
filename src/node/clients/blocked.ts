/** Keeps track of the clients that are blocked on keys. */
import { Frame, ValueType } from "../../../assembly/abi.ts";
import { Command } from "../../../assembly/command-ids.ts";
import { latin1Text } from "../../base/bytes/bytes.ts";
import type { Engine } from "../../engine/engine.ts";
import type { Client } from "./client.ts";

/** A client that waits for keys (BLPOP, XREAD BLOCK ...). */
export interface BlockedClient {
  readonly client: Client;
  /** Counts the waits. */
  readonly serial: number;
  readonly command: Command;
  /** Type of the values that it waits for. */
  readonly type: ValueType;
  readonly database: number;
  /** Starts with the command's own name. */
  readonly argv: readonly Uint8Array[];
  readonly firstKey: number;
  /** For each key, the index of the first argument that names it. */
  readonly keys: ReadonlyMap<string, number>;
  /** `Clock.steadyMs`; Infinity if there is no timeout. */
  readonly deadlineMs: number;
  done: boolean;
  /** When its command runs again although no key is ready (XREADGROUP CLAIM). */
  retry: Retry | undefined;
}

interface Deadline {
  readonly deadlineMs: number;
  done: boolean;
}

interface Retry extends Deadline {
  readonly blocked: BlockedClient;
}

interface ReadyKey {
  readonly database: number;
  readonly key: Uint8Array;
}

/**
 * Records which client waits for which key, in which order, and until when (blocked.c, timeout.c). When a key is ready,
 * the engine runs the blocked command again.
 */
export class BlockedClients {
  private readonly byClient = new Map<Client, BlockedClient>();
  /** By database and key. A set keeps the order in which clients blocked. */
  private readonly byKey = new Map<string, Set<BlockedClient>>();
  /** For the same names, how many of the clients wait in XREADGROUP. */
  private readonly groupReaders = new Map<string, number>();
  /** Number of clients that wait with a timeout. */
  timedCount = 0;
  private lastSerial = 0;
  private ready: ReadyKey[] = [];
  private readonly deadlines = new DeadlineHeap<BlockedClient>();
  private readonly retries = new DeadlineHeap<Retry>();

  constructor(private readonly engine: Engine) {}

  get size(): number {
    return this.byClient.size;
  }

  /** Number of keys that clients wait for. */
  get keyCount(): number {
    return this.byKey.size;
  }

  /** Number of keys whose deletion ends a client's wait. */
  get neededKeyCount(): number {
    return this.groupReaders.size;
  }

  get(client: Client): BlockedClient | undefined {
    return this.byClient.get(client);
  }

  [Symbol.iterator](): MapIterator<BlockedClient> {
    return this.byClient.values();
  }

  /**
   * Records that the current command has blocked, with the details from the engine's frame. Must be called before the
   * client is parked.
   */
  add(client: Client, database: number, nowMs: number): void {
    if (this.byClient.has(client)) return;
    const { engine } = this;
    const argv = engine.arguments.copies();
    const first = engine.frameWord(Frame.BlockedFirst);
    const keys = new Map<string, number>();
    for (let index = 0; index < engine.frameWord(Frame.BlockedCount); index++) {
      const at = first + index;
      const name = nameOf(database, argv[at] as Uint8Array);
      if (!keys.has(name)) keys.set(name, at);
    }
    const timeoutMs = engine.blockedTimeoutMs;
    const blocked: BlockedClient = {
      client,
      serial: ++this.lastSerial,
      command: engine.frameWord(Frame.CommandId),
      type: engine.frameWord(Frame.BlockedType),
      database,
      argv,
      firstKey: first,
      keys,
      deadlineMs: timeoutMs === 0 ? Number.POSITIVE_INFINITY : nowMs + timeoutMs,
      done: false,
      retry: undefined,
    };
    this.byClient.set(client, blocked);
    for (const name of keys.keys()) {
      const waiting = this.byKey.get(name);
      if (waiting === undefined) this.byKey.set(name, new Set([blocked]));
      else waiting.add(blocked);
    }
    if (blocked.deadlineMs !== Number.POSITIVE_INFINITY) this.deadlines.add(blocked);
    this.count(blocked, 1);
    this.retryIn(blocked, engine.blockedRetryMs, nowMs);
  }

  /** Sets when the client's command runs again. `delayMs` may be Infinity. */
  retryIn(blocked: BlockedClient, delayMs: number, nowMs: number): void {
    if (blocked.retry !== undefined) blocked.retry.done = true;
    blocked.retry = undefined;
    if (delayMs === Number.POSITIVE_INFINITY) return;
    blocked.retry = { blocked, deadlineMs: nowMs + delayMs, done: false };
    this.retries.add(blocked.retry);
  }

  private count({ command, keys, deadlineMs }: BlockedClient, change: 1 | -1): void {
    if (deadlineMs !== Number.POSITIVE_INFINITY) this.timedCount += change;
    if (command !== Command.XReadGroup) return;
    for (const name of keys.keys()) {
      const readers = (this.groupReaders.get(name) ?? 0) + change;
      if (readers === 0) this.groupReaders.delete(name);
      else this.groupReaders.set(name, readers);
    }
  }

  /** Ends a client's wait, for any reason. Returns false if it was not waiting. */
  remove(client: Client): boolean {
    const blocked = this.byClient.get(client);
    if (blocked === undefined) return false;
    blocked.done = true;
    if (blocked.retry !== undefined) blocked.retry.done = true;
    this.count(blocked, -1);
    this.byClient.delete(client);
    for (const name of blocked.keys.keys()) {
      const waiting = this.byKey.get(name);
      waiting?.delete(blocked);
      if (waiting?.size === 0) this.byKey.delete(name);
    }
    return true;
  }

  // Keys that are ready.

  hasReady = false;

  noteReady(database: number, key: Uint8Array): void {
    this.ready.push({ database, key: key.slice() });
    this.hasReady = true;
  }

  /**
   * Serves the clients of all keys that are ready, in order. `run` runs a client's command again for the key at an
   * argument and returns true if the client was served. Keys that this makes ready follow afterwards.
   */
  serve(run: (blocked: BlockedClient, argument: number) => boolean): void {
    while (this.ready.length > 0) {
      const batch = this.ready;
      this.ready = [];
      this.hasReady = false;
      for (const key of batch) this.serveKey(key, run);
    }
  }

  private serveKey(
    { database, key }: ReadyKey,
    run: (blocked: BlockedClient, at: number) => boolean,
  ) {
    const name = nameOf(database, key);
    const waiting = this.byKey.get(name);
    if (waiting === undefined) return;
    const type = this.engine.typeOf(database, key);
    const { lastSerial } = this;
    for (const blocked of waiting) {
      // Clients that block during this loop wait for the next time.
      if (blocked.serial > lastSerial) return;
      if (!serves(type, blocked)) continue;
      // Once this key is used up, the client must not take another one's element ahead of those who wait for that.
      if (blocked.keys.size > 1 && this.engine.typeOf(database, key) !== type) return;
      if (run(blocked, blocked.keys.get(name) as number)) this.remove(blocked.client);
      // When a list or sorted set has nothing for one client, it has nothing for the following ones.
      else if (type !== ValueType.Stream && type !== undefined) return;
    }
  }

  // Deadlines.

  /** Returns the nearest deadline; Infinity if there is none. Removes clients that were served from the heap. */
  findNextDeadlineMs(): number {
    const { size } = this.byClient;
    return Math.min(this.deadlines.next(size), this.retries.next(size));
  }

  /** Makes the keys of the clients ready whose commands must run again. With `delayMs`, they wait that much longer. */
  noteRetries(nowMs: number, delayMs: number | undefined): void {
    const ready = new Map<string, ReadyKey>();
    while (this.retries.next(this.byClient.size) <= nowMs) {
      const { blocked } = this.retries.take();
      if (delayMs !== undefined) {
        this.retryIn(blocked, delayMs, nowMs);
        continue;
      }
      const { database, argv } = blocked;
      for (const [name, at] of blocked.keys)
        ready.set(name, { database, key: argv[at] as Uint8Array });
    }
    for (const key of ready.values()) this.ready.push(key);
    this.hasReady = this.ready.length > 0;
  }

  /** Removes and returns the clients whose timeout has passed. */
  takeOverdue(nowMs: number): Client[] {
    const overdue: Client[] = [];
    while (this.deadlines.next(this.byClient.size) <= nowMs) {
      const { client } = this.deadlines.take();
      this.remove(client);
      overdue.push(client);
    }
    return overdue;
  }
}

function nameOf(database: number, key: Uint8Array): string {
  return `${database}:${latin1Text(key)}`;
}

/**
 * Returns true if the client takes from values of that type. XREADGROUP always runs again: it replies with an error if
 * its stream was deleted.
 */
function serves(type: ValueType | undefined, waiting: BlockedClient): boolean {
  return type === waiting.type || waiting.command === Command.XReadGroup;
}

/**
 * A binary heap ordered by deadline. Clients that were served stay in it until they reach the top or are the majority.
 */
class DeadlineHeap<Entry extends Deadline> {
  private entries: Entry[] = [];

  add(entry: Entry): void {
    this.entries.push(entry);
    this.rise(this.entries.length - 1);
  }

  /**
   * Returns the nearest deadline of a client that still waits. `live` is the largest possible number of waiting
   * clients.
   */
  next(live: number): number {
    if (this.entries.length > 2 * live + spareEntries) this.compact();
    while (this.entries[0]?.done === true) this.take();
    return this.entries[0]?.deadlineMs ?? Number.POSITIVE_INFINITY;
  }

  take(): Entry {
    const top = this.entries[0] as Entry;
    const last = this.entries.pop() as Entry;
    if (this.entries.length > 0) {
      this.entries[0] = last;
      this.sink(0);
    }
    return top;
  }

  private compact(): void {
    this.entries = this.entries.filter((entry) => !entry.done);
    // An array in ascending order is a valid heap.
    this.entries.sort((left, right) => left.deadlineMs - right.deadlineMs);
  }

  private rise(from: number): void {
    const { entries } = this;
    const entry = entries[from] as Entry;
    let at = from;
    while (at > 0) {
      const above = (at - 1) >> 1;
      const parent = entries[above] as Entry;
      if (parent.deadlineMs <= entry.deadlineMs) break;
      entries[at] = parent;
      at = above;
    }
    entries[at] = entry;
  }

  private sink(from: number): void {
    const { entries } = this;
    const entry = entries[from] as Entry;
    let at = from;
    for (;;) {
      let below = 2 * at + 1;
      if (below >= entries.length) break;
      const right = entries[below + 1];
      if (right !== undefined && right.deadlineMs < (entries[below] as Entry).deadlineMs) {
        below++;
      }
      const child = entries[below] as Entry;
      if (child.deadlineMs >= entry.deadlineMs) break;
      entries[at] = child;
      at = below;
    }
    entries[at] = entry;
  }
}

const spareEntries = 64;
