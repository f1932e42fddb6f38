/** Measures how much resident memory a server needs per item: a key, a member of a sorted set, an entry of a stream. */
import { connect } from "node:net";
import { seeded } from "../../support/run/seed.ts";
import { elapse } from "../../support/run/time.ts";
import type { BenchServer } from "../server.ts";

/** Maximum as a multiple of the better of Redis 8.8 and Valkey 9.1. */
export const ITEM_RATIO_MAX = 0.8;

export interface ItemKind {
  readonly name: string;
  /** Returns the command that adds one item. `below` returns random numbers. */
  readonly command: (index: number, below: (limit: number) => number) => string[];
  /** Each database gets this many items. Otherwise all are in one. */
  readonly perDatabase?: number;
}

export interface ItemRow {
  readonly name: string;
  /** Growth of a new server's resident memory, per item. */
  readonly residentBytes: number;
  /**
   * The same without pages of files. Under its first load, Atoll reads the runtime's compilers from the executable.
   * These pages are shared between processes, and do not grow with the data.
   */
  readonly ownBytes: number;
}

/** Number of commands sent at a time. */
const BATCH = 1000;
/** Servers finish resizing their tables and return free memory within this time. */
const SETTLE_MS = 2000;
const CITIES = ["Berlin", "Lisbon", "Nairobi", "Osaka"];

function setCommand(index: number): string[] {
  const digits = String(index).padStart(12, "0");
  return ["SET", `key:${digits}`, `val:${digits}`];
}

function words(count: number): string[] {
  return Array.from({ length: count }, (_, index) => `word${index}`);
}

/** Returns the kind whose items are the elements of many small values, `size` in each. */
function smallValues(
  name: string,
  size: number,
  command: (key: string, word: string, index: number) => string[],
): ItemKind {
  const names = words(size);
  return {
    name,
    command: (index) =>
      command(`key:${Math.floor(index / size)}`, names[index % size] as string, index % size),
  };
}

function smallDatabases(size: number): ItemKind {
  return {
    name: `short key in a database of ${size}`,
    command: (index) => ["SET", `key:${index % size}`, "value"],
    perDatabase: size,
  };
}

export const ITEM_KINDS: readonly ItemKind[] = [
  { name: "string, 16 + 16 bytes", command: setCommand },
  { name: "the same with expiry", command: (index) => [...setCommand(index), "EX", "86400"] },
  {
    name: "hash of five fields",
    command: (index, below) => [
      ...["HSET", `user:${index}`, "name", `User ${below(1e6)}`],
      ...["email", `user${index}@example.com`, "age", String(18 + below(60))],
      ...["city", CITIES[below(4)] as string, "joined", String(1.7e9 + below(1e7))],
    ],
  },
  {
    name: "member of a large sorted set",
    command: (index, below) => ["ZADD", "scores", String(below(1e6)), `player:${index}`],
  },
  {
    name: "stream entry, two short fields",
    command: (_, below) => [
      ...["XADD", "readings", "*"],
      ...["sensor", `s${below(1000)}`, "temp", (below(400) / 10).toFixed(1)],
    ],
  },
  smallValues("word in a set of 5", 5, (key, word) => ["SADD", key, word]),
  smallValues("word in a set of 30", 30, (key, word) => ["SADD", key, word]),
  smallValues("word in a list of 3", 3, (key, word) => ["RPUSH", key, word]),
  smallValues("word in a list of 30", 30, (key, word) => ["RPUSH", key, word]),
  smallValues("word in a sorted set of 30", 30, (key, word, index) => [
    "ZADD",
    key,
    String(index),
    word,
  ]),
  {
    name: "expiring field of a large hash",
    command: (index) => ["HSETEX", "sessions", "EX", "86400", "FIELDS", "1", `id:${index}`, "1"],
  },
  ...[1000, 10_000, 30_000].map(smallDatabases),
];

/** Returns a row for each kind of item. `start` must start a new, empty server at each call. */
export async function itemRows(
  start: () => Promise<BenchServer>,
  count = 1_000_000,
  kinds = ITEM_KINDS,
): Promise<ItemRow[]> {
  const rows: ItemRow[] = [];
  for (const kind of kinds) {
    const server = await start();
    try {
      const { residentBytes, ownBytes } = server;
      await addItems(server, kind, count);
      await elapse(SETTLE_MS);
      rows.push({
        name: kind.name,
        residentBytes: (server.residentBytes - residentBytes) / count,
        ownBytes: (server.ownBytes - ownBytes) / count,
      });
    } finally {
      await server.stop();
    }
  }
  return rows;
}

/** Writes to a plain socket, because a client that parses each reply is ten times as slow as the servers. */
async function addItems(server: BenchServer, kind: ItemKind, count: number): Promise<void> {
  const random = seeded(1);
  const below = (limit: number): number => random() % limit;
  const socket = connect(server.port, "127.0.0.1").setEncoding("latin1");
  const chunks = socket[Symbol.asyncIterator]();
  for (let from = 0; from < count; from += BATCH) {
    let batch = "";
    for (let index = from; index < Math.min(from + BATCH, count); index++) {
      if (kind.perDatabase !== undefined && index % kind.perDatabase === 0) {
        batch += `SELECT ${index / kind.perDatabase}\r\n`;
      }
      const words = kind.command(index, below);
      batch += `*${words.length}\r\n`;
      for (const word of words) batch += `$${word.length}\r\n${word}\r\n`;
    }
    socket.write(`${batch}PING\r\n`, "latin1");
    let replies = "\n";
    while (!replies.endsWith("+PONG\r\n")) {
      const { value, done } = await chunks.next();
      if (done) throw new Error(`${server.name} closed the connection`);
      replies += value;
    }
    const refusal = /\n-.*/.exec(replies);
    if (refusal !== null) throw new Error(`${server.name} refused an item:${refusal[0]}`);
  }
  socket.destroy();
}
