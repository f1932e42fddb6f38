/**
 * Sends megabytes of a primary's stream at once. They must be executed in many turns, and the offsets must be correct
 * however the link ends.
 */
import { afterEach, beforeEach, expect, test } from "bun:test";
import type { RespClient } from "../../../support/clients/resp-client.ts";
import { FakePrimary } from "../../../support/replication/fake-primary.ts";
import { settle } from "../../../support/servers/barriers.ts";
import { startServer, type TestServer, until } from "../../../support/servers/server.ts";
import { expectSlices } from "../../../support/servers/turns.ts";

const commandCount = 400_000;
/** All commands have the same length, so the counter shows how much of the stream was applied. */
const increment = "*2\r\n$4\r\nINCR\r\n$7\r\ncounter\r\n";
const select = "*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n";
const long = increment.repeat(commandCount);

let primary: FakePrimary;
let server: TestServer;
let client: RespClient;

beforeEach(async () => {
  primary = await FakePrimary.start();
  server = await startServer({ args: ["--enable-debug-command", "yes", "--save", ""] });
  client = await server.connect();
  await client.must("REPLICAOF", "127.0.0.1", primary.port);
  await until(async () => (await field("master_link_status")) === "up");
  primary.send(select);
  await until(async () => Number(await field("slave_repl_offset")) === select.length);
});

afterEach(async () => {
  client.close();
  primary.stop();
  await server.stop();
});

async function field(name: string): Promise<string> {
  const text = String(await client.must("INFO", "replication"));
  return new RegExp(`^${name}:(.*)\r$`, "m").exec(text)?.[1] ?? "";
}

async function applied(): Promise<number> {
  return Number(await client.must("GET", "counter"));
}

function untilOffset(offset: number): Promise<void> {
  return until(async () => Number(await field("slave_repl_offset")) === offset, 20_000);
}

/** Sends `long`, and runs the command while that is being executed. Returns its reply. */
async function interruptStream(...command: string[]): Promise<unknown> {
  const head = increment.repeat(1000);
  primary.send(head);
  await untilOffset(select.length + head.length);
  // Without the pause, the replica could reach the end before the command arrives.
  await client.must("CLIENT", "PAUSE", 600_000, "WRITE");
  primary.send(long.slice(head.length));
  await until(async () => Number(await field("slave_read_repl_offset")) > 500_000);
  return (await client.pipeline([["CLIENT", "UNPAUSE"], command]))[1];
}

test("small commands are executed in many turns", async () => {
  const end = select.length + long.length;
  await expectSlices(client, "incr", () => {
    primary.send(long);
    return untilOffset(end);
  });
  expect((await applied()) * increment.length).toBe(end - select.length);
  await until(() => primary.acknowledged === end);
});

test("expensive commands in one packet are executed in many turns", async () => {
  const members = Array.from({ length: 5000 }, (_, at) => `$8\r\n${String(at).padStart(8)}\r\n`);
  const fill = `*5002\r\n$4\r\nSADD\r\n$3\r\nset\r\n${members.join("")}`;
  const copy = "*3\r\n$11\r\nSUNIONSTORE\r\n$3\r\nsum\r\n$3\r\nset\r\n";
  primary.send(fill);
  await until(async () => (await client.must("EXISTS", "set")) === 1);
  await expectSlices(client, "sunionstore", () => {
    primary.send(copy.repeat(200));
    return untilOffset(select.length + fill.length + copy.length * 200);
  });
  expect(await client.must("SCARD", "sum")).toBe(5000);
});

test("transactions are not divided, and GETACK between them gets the offset before it", async () => {
  const body = increment.repeat(1000);
  const unit = `*1\r\n$5\r\nMULTI\r\n${body}*1\r\n$4\r\nEXEC\r\n`;
  const ask = "*3\r\n$8\r\nREPLCONF\r\n$6\r\nGETACK\r\n$1\r\n*\r\n";
  primary.send(unit.repeat(200) + ask);
  const end = select.length + unit.length * 200;
  for (let seen = 0; seen < 200_000; seen = await applied()) expect(seen % 1000).toBe(0);
  await until(() => primary.acknowledged >= end);
  await until(async () => Number(await field("slave_repl_offset")) === end + ask.length);
});

test("everything that a primary sent before it died is executed, and not requested again", async () => {
  const half = increment.slice(0, 9);
  primary.resumes = true;
  primary.sendLast(long + half);
  await until(() => primary.requests.length === 2, 20_000);
  expect(await applied()).toBe(commandCount);
  const next = select.length + long.length + 1;
  expect(primary.requests[1]).toBe(`${primary.replid} ${next}`);
});

test("a promotion drops input that was not executed, and the offset is correct", async () => {
  expect(await interruptStream("REPLICAOF", "NO", "ONE")).toBe("OK");
  const count = await applied();
  const offset = Number(await field("master_repl_offset"));
  expect(count).toBeLessThan(commandCount);
  expect(offset).toBe(select.length + count * increment.length);
  expect(await field("role")).toBe("master");
  await settle(client);
  expect(await applied()).toBe(count);
});

test("after CLIENT KILL the stream continues at the right offset", async () => {
  primary.resumes = true;
  expect(await interruptStream("CLIENT", "KILL", "TYPE", "master")).toBe(1);
  await until(() => primary.requests.length === 2);
  const count = await applied();
  expect(count).toBeLessThan(commandCount);
  const next = select.length + count * increment.length + 1;
  expect(primary.requests[1]).toBe(`${primary.replid} ${next}`);
  primary.send(long.slice(count * increment.length));
  await until(async () => (await applied()) === commandCount, 20_000);
});

test("the RDB file of a full synchronization is loaded in many turns", async () => {
  const source = await startServer({ args: ["--enable-debug-command", "yes", "--save", ""] });
  const filler = await source.connect();
  try {
    await filler.must("CONFIG", "SET", "repl-diskless-sync-delay", 0);
    await filler.must("DEBUG", "POPULATE", 300_000);
    await expectSlices(client, "loadChunk", async () => {
      await client.must("REPLICAOF", "127.0.0.1", source.port);
      await until(async () => (await client.call("DBSIZE")) === 300_000, 20_000);
    });
  } finally {
    filler.close();
    await source.stop();
  }
});
