/** The counts of INFO that are kept up to date, so that it need not look at each client. */
import { expect, test } from "bun:test";
import { linkClient, wholeNode } from "../../../support/servers/bare-node.ts";

function start() {
  const node = wholeNode();
  const { say } = linkClient(node);
  const field = (name: string) => new RegExp(`^${name}:(.*)\\r$`, "m").exec(say("INFO"))?.[1];
  const numbers = (...names: string[]) => names.map((name) => Number(field(name)));
  const open = (...lines: string[]) => {
    const linked = linkClient(node);
    for (const line of lines) linked.say(line);
    return linked;
  };
  return { node, say, field, numbers, open };
}

test("blocked clients and their keys", () => {
  const { node, say, numbers, open } = start();
  const counts = () =>
    numbers(
      "blocked_clients",
      "clients_in_timeout_table",
      "total_blocking_keys",
      "total_blocking_keys_on_nokey",
    );
  say("XGROUP CREATE s g $ MKSTREAM");
  open("BLPOP a b a 0");
  const timed = open("BLPOP b 100");
  const reader = open("XREADGROUP GROUP g one BLOCK 0 STREAMS s >");
  open("XREADGROUP GROUP g two BLOCK 0 STREAMS s >");
  expect(counts()).toEqual([4, 1, 3, 1]);
  say("LPUSH a x");
  node.lifecycle.close(reader.client);
  expect(counts()).toEqual([2, 1, 2, 1]);
  say("DEL s");
  say(`CLIENT UNBLOCK ${timed.client.id}`);
  expect(counts()).toEqual([0, 0, 0, 0]);
  say("CLIENT PAUSE 100000 WRITE");
  open("SET k v");
  expect(counts()).toEqual([1, 0, 0, 0]);
  say("CLIENT UNPAUSE");
  expect(counts()).toEqual([0, 0, 0, 0]);
});

test("a key that several clients watch counts once", () => {
  const { node, numbers, open } = start();
  const counts = () => numbers("watching_clients", "total_watched_keys");
  const first = open("WATCH {k}a {k}b {k}a");
  const second = open("WATCH {k}b", "SELECT 1", "WATCH {k}b");
  expect(counts()).toEqual([2, 3]);
  first.say("UNWATCH");
  expect(counts()).toEqual([1, 2]);
  node.lifecycle.close(second.client);
  expect(counts()).toEqual([0, 0]);
});

test("subscribers and replicas", () => {
  const { node, numbers, open } = start();
  const counts = () => numbers("connected_clients", "pubsub_clients");
  const first = open("SUBSCRIBE a b");
  const second = open("PSUBSCRIBE *");
  const third = open("SSUBSCRIBE c");
  const { client: replica } = open();
  node.clients.makeReplica(replica);
  first.say("UNSUBSCRIBE a");
  expect(counts()).toEqual([4, 3]);
  first.say("UNSUBSCRIBE");
  second.say("RESET");
  for (const client of [third.client, replica]) node.lifecycle.close(client);
  expect(counts()).toEqual([3, 0]);
});

test("the memory of clients follows the cron, and their end at once", () => {
  const { node, numbers, open } = start();
  const [before = 0] = numbers("mem_clients_normal");
  const { client } = open("MULTI", `SET k ${"v".repeat(20_000)}`);
  node.cron.tick();
  expect(numbers("mem_clients_normal")[0]).toBeGreaterThan(before + 20_000);
  node.lifecycle.close(client);
  expect(numbers("mem_clients_normal")).toEqual([before]);
});

test("evicted scripts and clients that sent too much, until CONFIG RESETSTAT", () => {
  const { say, numbers, open } = start();
  const counts = () => numbers("evicted_scripts", "client_query_buffer_limit_disconnections");
  for (let index = 0; index < 502; index++) say(`EVAL "return ${index}" 0`);
  say("SCRIPT FLUSH");
  say("CONFIG SET client-query-buffer-limit 1mb");
  open("*100000", "$10000\r\n".concat("x".repeat(10_000), "\r\n").repeat(120));
  expect(counts()).toEqual([2, 1]);
  say("CONFIG RESETSTAT");
  expect(counts()).toEqual([0, 0]);
});

test("the old row of a table counts until it is resized", () => {
  const { node, say, numbers } = start();
  const bytes = () => numbers("mem_overhead_db_hashtable_rehashing")[0];
  for (let next = 0; bytes() === 0 && next < 50_000; next += 100) {
    say(`MSET ${Array.from({ length: 100 }, (_, at) => `{k}${next + at} v`).join(" ")}`);
  }
  expect(bytes()).toBeGreaterThan(10_000);
  while (node.engine.resizeTables(1000));
  expect(bytes()).toBe(0);
});

test("a server that reports an older version shows no listeners", () => {
  const { say, field } = start();
  expect(field("listener0")).toBeDefined();
  say("CONFIG SET reported-redis-version 7.0.15");
  expect(field("listener0")).toBeUndefined();
});

test("listeners", () => {
  const { node, field } = start();
  const listeners = () => ["listener0", "listener1", "listener2"].map(field);
  expect(listeners()).toEqual(["name=tcp,bind=*,bind=-::*,port=6379", undefined, undefined]);
  const { configuration } = node;
  const changed = { port: 0, "tls-port": 7000, unixsocket: "a\n.sock" };
  const get = configuration.get.bind(configuration);
  configuration.get = (name) => changed[name] ?? get(name);
  expect(listeners()).toEqual([
    undefined,
    "name=unix,bind=a_.sock",
    "name=tls,bind=*,bind=-::*,port=7000",
  ]);
});
