/** Implements the BCAST mode of CLIENT TRACKING. */
import type { Client } from "../clients/client.ts";

interface Prefix {
  readonly clients: Set<Client>;
  /** The changed keys, each with the ID of the client that changed it last, or 0. */
  readonly keys: Map<string, number>;
}

/** Approximate bytes for a key in a map, without its text. */
const entryBytes = 64;

/** The prefixes of clients in BCAST mode. Changed keys are collected, so that one message names many. */
export class Broadcasts {
  /** Approximate bytes of the collected keys. */
  waitingBytes = 0;
  private readonly prefixes = new Map<string, Prefix>();
  /** How many prefixes have each length. A key is looked up once per length, however many prefixes there are. */
  private readonly lengths = new Map<number, number>();
  private readonly changed = new Set<string>();

  get size(): number {
    return this.prefixes.size;
  }

  add(client: Client, name: string): void {
    let prefix = this.prefixes.get(name);
    if (prefix === undefined) {
      prefix = { clients: new Set(), keys: new Map() };
      this.prefixes.set(name, prefix);
      this.countLength(name.length, 1);
    }
    prefix.clients.add(client);
  }

  remove(client: Client, name: string): void {
    const clients = this.prefixes.get(name)?.clients;
    if (!clients?.delete(client) || clients.size > 0) return;
    this.prefixes.delete(name);
    this.countLength(name.length, -1);
  }

  private countLength(length: number, change: number): void {
    const count = (this.lengths.get(length) ?? 0) + change;
    if (count === 0) this.lengths.delete(length);
    else this.lengths.set(length, count);
  }

  onChanged(key: string, writer: number): void {
    for (const length of this.lengths.keys()) {
      if (length > key.length) continue;
      const name = key.slice(0, length);
      const prefix = this.prefixes.get(name);
      if (prefix === undefined) continue;
      prefix.keys.set(key, writer);
      this.changed.add(name);
      this.waitingBytes += key.length + entryBytes;
    }
  }

  /** Passes the collected keys to `send`, sorted as in Redis, with the clients that must get them. */
  take(send: (clients: readonly Client[], keys: readonly string[]) => void): void {
    const names = [...this.changed].sort();
    this.changed.clear();
    this.waitingBytes = 0;
    for (const name of names) {
      const prefix = this.prefixes.get(name);
      if (prefix === undefined || prefix.keys.size === 0) continue;
      const keys = [...prefix.keys.keys()].sort();
      const others: Client[] = [];
      for (const client of prefix.clients) {
        if (client.tracking?.noLoop) {
          const foreign = keys.filter((key) => prefix.keys.get(key) !== client.id >>> 0);
          if (foreign.length > 0) send([client], foreign);
        } else others.push(client);
      }
      prefix.keys.clear();
      if (others.length > 0) send(others, keys);
    }
  }
}
