/** Long values, which GET sends without a copy. */

import { expect, test } from "bun:test";
import { ClientFlag } from "../../../../assembly/abi.ts";
import { latin1 } from "../../../../src/base/bytes/bytes.ts";
import { encodeCommand } from "../../../../src/resp/command.ts";
import { linkClient, wholeNode } from "../../../support/servers/bare-node.ts";
import { until } from "../../../support/servers/server.ts";
import { Shared } from "../../../support/servers/shared-server.ts";

const shared = new Shared();

const numbered = (count: number, mark: string): string =>
  Array.from({ length: count }, (_, at) => `${mark}${String(at).padStart(9)}`).join("");

test("only a plain GET is sent in parts; a link that cannot do that gets a copy", () => {
  const node = wholeNode();
  const { client, say } = linkClient(node);
  const value = numbered(30_000, "a");
  const reply = `$300000\r\n${value}\r\n`;
  const set = () => {
    node.execution.receive(client, encodeCommand(["SET", "k", value].map(latin1)));
    say();
  };
  set();
  expect(say("PING\r\nGET k\r\nPING") === `+PONG\r\n${reply}+PONG\r\n`).toBe(true);
  const lengths = [];
  client.link.sendParts = (memory, parts) => {
    for (let at = 0; at < parts.length; at += 2) {
      lengths.push(parts[at + 1]);
      client.link.send(memory, parts[at], parts[at + 1]);
    }
  };
  for (const [input, expected] of [
    ["GET k\r\nSETRANGE k 0 x", `${reply}:300000\r\n`],
    [
      "MULTI\r\nGET k\r\nSETRANGE k 0 x\r\nEXEC",
      `+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n${reply}:300000\r\n`,
    ],
    [`EVAL "return redis.call('GET', 'k')" 0`, reply],
    ["CLIENT REPLY SKIP\r\nGET k\r\nPING", "+PONG\r\n"],
    ["GETDEL k", reply],
  ]) {
    set();
    expect(say(input) === expected, input).toBe(true);
  }
  expect(lengths).toEqual([9, 300_000, 2]);
});

test.each([
  ["an ordinary client", [], true, [32_768]],
  ["a client of the plain port", [ClientFlag.Plain, ClientFlag.AnySlots], true, [32_768]],
  ["a link that would need three system calls", [], false, []],
])("which values of 32 KiB are sent in parts to %s", (_, flags, sendsPartsAtOnce, inParts) => {
  const node = wholeNode();
  const { client, say } = linkClient(node);
  const value = "v".repeat(32_768);
  const rest = value.slice(1);
  node.execution.receive(client, encodeCommand(["MSET", "k", value, "short", rest]));
  say();
  for (const flag of flags) node.engine.setClientFlag(client.handle, flag, true);
  const lengths = [];
  const sendParts = (memory, parts) => {
    lengths.push(parts[3]);
    for (let at = 0; at < parts.length; at += 2) client.link.send(memory, parts[at], parts[at + 1]);
  };
  Object.assign(client.link, { sendParts, sendsPartsAtOnce });
  expect(say("GET short") === `$32767\r\n${rest}\r\n`).toBe(true);
  const { stats } = node.diagnostics;
  const writesBefore = stats.writes;
  const replies = say("GET k\r\nSETRANGE k 0 x\r\nGET k");
  expect(replies === `$32768\r\n${value}\r\n:32768\r\n$32768\r\nx${rest}\r\n`).toBe(true);
  // Only the last value of a pipeline stays in place, so all replies leave together.
  expect([lengths, stats.writes - writesBefore]).toEqual([inParts, 1]);
});

test("what a full socket has not accepted stays as it was when the value changes", async () => {
  const value = numbered(1_200_000, "b");
  await shared.call("SET", "long", value);
  const reader = await shared.server.connect();
  reader.pause();
  const replies = reader.pipeline([
    ["INCR", "began"],
    ["GET", "long"],
    ["GET", "long"],
  ]);
  await until(async () => (await shared.call("GET", "began")) === "1");
  await shared.call("SETRANGE", "long", value.length - 1, "x");
  reader.resume();
  const [, first, second] = await replies;
  reader.close();
  expect(first === value).toBe(true);
  expect(String(second).slice(0, -1) === value.slice(0, -1)).toBe(true);
});
