/**
 * Runs the hot path in one process, for `allocation.test.ts`: a node with a client whose transport accepts everything.
 * Between the lines COMMANDS BEGIN and COMMANDS END only commands run, and between IDLE and CANARY BEGINS only the cron.
 * Between CANARY BEGINS and CANARY the script allocates on purpose.
 */

import { readFileSync, writeSync } from "node:fs";
import { serverEnginePath } from "../../../../build/wasm.ts";
import { Engine } from "../../../../src/engine/engine.ts";
import { instantiate } from "../../../../src/engine/instantiate.ts";
import { runtimeLoop } from "../../../../src/io/event-loop.ts";
import type { ClientLink } from "../../../../src/node/clients/client.ts";
import { applySettings } from "../../../../src/node/settings.ts";
import { assembleNode } from "../../../../src/server/assemble.ts";
import { openDataServices } from "../../../../src/server/data-services.ts";
import { bareNode } from "../../../support/servers/bare-node.ts";

const commandCount = Number(process.argv[2]);
const cronCalls = Number(process.argv[3]);
const wasm = new WebAssembly.Module(readFileSync(serverEnginePath()));
const dueActions: (() => void)[] = [];
const engine = new Engine({ databases: 16, seed: [1, 2] }, instantiate(wasm));
const bare = bareNode(engine, { ...runtimeLoop, soon: (action) => void dueActions.push(action) });
const node = assembleNode(openDataServices(bare), undefined, {
  closeEverything() {},
  exit() {},
});
node.replication.begin(null);
applySettings(node);

let sentBytes = 0;
const link: ClientLink = {
  remoteAddress: "127.0.0.1:1",
  localAddress: "127.0.0.1:2",
  unixSocket: false,
  fileDescriptor: -1,
  pendingBytes: 0,
  pendingCount: 0,
  send: (_memory, _offset, length) => {
    sentBytes += length;
  },
  pauseReading: () => undefined,
  resumeReading: () => undefined,
  closeAfterSending: () => undefined,
  destroy: () => undefined,
} as ClientLink;

const encode = (words: readonly string[]): Buffer =>
  Buffer.from(`*${words.length}\r\n${words.map((w) => `$${w.length}\r\n${w}\r\n`).join("")}`);
const script = "return redis.call('GET', KEYS[1])";
node.scripts.define(script);
const chunks = [
  ["SET", "key:1", "value"],
  ["GET", "key:1"],
  ["INCR", "counter"],
  ["EXPIRE", "key:1", "100"],
  ["EVAL", script, "1", "key:1"],
  ["DEL", "key:1"],
].map(encode);
const client = node.lifecycle.open(link);
if (client === undefined) throw new Error("no memory for a client");

/** `process.stderr` would queue a line while the pipe is full of the collector's log, and lose it at the exit. */
const mark = (text: string): void => void writeSync(2, `${text}\n`);
const runTurn = (chunk: Buffer): void => {
  node.execution.receive(client, chunk);
  while (dueActions.length > 0) dueActions.pop()?.();
};
const run = (count: number): void => {
  for (let i = 0; i < count; i++) runTurn(chunks[i % chunks.length] as Buffer);
};
run(200_000); // Gives the compiler time to finish first.
Bun.gc(true);
mark("COMMANDS BEGIN");
run(commandCount);
mark("COMMANDS END");
// This node has no handler for PUBSUB, so only the quick path can reply, however large the request is.
const sentBefore = sentBytes;
runTurn(encode(["PUBSUB", "NUMSUB", "n".repeat(2_000_000)]));
if (sentBytes - sentBefore < 2_000_000) throw new Error("NUMSUB has left its quick path");
for (let i = 0; i < 20_000; i++) node.cron.tick();
Bun.gc(true);
mark("IDLE");
for (let i = 0; i < cronCalls; i++) node.cron.tick();
mark("CANARY BEGINS");
const kept: unknown[] = [];
for (let i = 0; i < commandCount; i++) kept[0] = [i, sentBytes];
mark("CANARY");
process.exit(kept.length === 1 && sentBytes > 0 ? 0 : 1);
