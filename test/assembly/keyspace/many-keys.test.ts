/** Commands with more keys than are prefetched at once. */
import { expect, test } from "bun:test";
import { encodeCommands } from "../../../src/resp/command.ts";
import { linkClient, wholeNode } from "../../support/servers/bare-node.ts";

/** Returns a function that sends commands as one pipeline, and returns the replies without their lengths. */
function connect() {
  const node = wholeNode();
  const { client, say } = linkClient(node);
  return (...commands: string[][]): string[] => {
    node.execution.receive(client, encodeCommands(commands));
    return say()
      .split("\r\n")
      .filter((line) => line === "$-1" || /^[^$*]/.test(line));
  };
}

test.each([1, 2, 15, 16, 17, 33, 100])(
  "%d keys that share a table, some of them twice",
  (count) => {
    const send = connect();
    const keys = Array.from({ length: count }, (_, at) => `{tag}${at}`);
    const values = keys.map((key) => `of-${key}`);
    const pairs = keys.flatMap((key, at) => [key, values[at]]);
    // The table grows and is dropped in the middle of a group of keys.
    expect(send(["PING"], ["MSETNX", ...pairs], ["MSETNX", "new", "x", ...pairs])).toEqual([
      "+PONG",
      ":1",
      ":0",
    ]);
    expect(send(...keys.map((key) => ["GET", key]))).toEqual(values);
    expect(send(["MGET", "new", ...keys, ...keys])).toEqual(["$-1", ...values, ...values]);
    expect(send(["EXISTS", ...keys, "new", ...keys])).toEqual([`:${2 * count}`]);
    expect(send(["DEL", ...keys, ...keys], ["DBSIZE"])).toEqual([`:${count}`, ":0"]);
    expect(send(["MSET", ...pairs, keys[0], "last"], ["MGET", ...keys])).toEqual([
      "+OK",
      "last",
      ...values.slice(1),
    ]);
  },
);

// A script's commands share one buffer, so the keys of two commands of the same shape have the same address.
test.each([
  ["has ended", "'EXISTS', 'a'", "'STRLEN', 'b'", ":6"],
  ["has stopped early", "'MSETNX', 'a', 'x'", "'APPEND', 'b', 'x'", ":7"],
])("the key of the next command is found after a walk that %s", (_, walk, next, length) => {
  const send = connect();
  send(["MSET", "a", "first", "b", "second"]);
  expect(send(["EVAL", `redis.call(${walk}) return redis.call(${next})`, "0"])).toEqual([length]);
});
