/** The TIME command. */

import { expect, test } from "bun:test";
import { encodeCommands } from "../../../src/resp/command.ts";
import { linkClient, wholeNode } from "../../support/servers/bare-node.ts";
import { Shared } from "../../support/servers/shared-server.ts";

const shared = new Shared();

test("each transaction and script of a pipeline has a TIME of its own", () => {
  const node = wholeNode();
  let ms = node.clock.monotonicMs();
  node.clock.monotonicMs = () => (ms += 0.002);
  const { say } = linkClient(node);
  const script = `EVAL "return {redis.call('TIME'), redis.call('TIME')}" 0\r\n`;
  const replies = say(script.repeat(2) + `MULTI\r\nTIME\r\n${script}EXEC\r\n`.repeat(2));
  const times = [...replies.matchAll(/\d{10}\r\n.*\r\n\d+/g)].map(String);
  expect(times.map((time) => times.indexOf(time))).toEqual([0, 0, 2, 2, 4, 4, 4, 7, 7, 7]);
});

test("TIME has microseconds, which move on within a pipeline", async () => {
  const script = "return redis.call('TIME')";
  const commands = Array.from({ length: 200 }, (_, at) =>
    at % 2 ? ["TIME"] : ["EVAL", script, 0],
  );
  const replies = (await shared.client.pipeline(commands)) as string[][];
  const times = replies.map(([seconds, micros]) => Number(seconds) * 1e6 + Number(micros));
  expect(new Set(times.map((time) => time % 1000)).size).toBeGreaterThan(10);
});

test("no command sees an earlier time than the TIME before it", () => {
  const node = wholeNode();
  const { client, say } = linkClient(node);
  const nowMs = node.clock.nowMs();
  node.clock.nowMicroseconds = () => (nowMs + 5000) * 1000;
  node.execution.receive(client, encodeCommands([["TIME"], ["XADD", "s", "*", "a", "b"]]));
  expect(say()).toEndWith(`${nowMs + 5000}-0\r\n`);
});
