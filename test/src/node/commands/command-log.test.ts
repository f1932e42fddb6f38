/** COMMANDLOG, as in Valkey 8.1. */
import { beforeEach, expect, test } from "bun:test";
import { type Argument, encodeCommand, type Reply } from "../../../support/clients/resp-client.ts";
import { Shared } from "../../../support/servers/shared-server.ts";

const shared = new Shared({ args: ["--save", ""] });
const mebibyte = 1024 * 1024;
const large = "v".repeat(mebibyte);
const cut = `${"v".repeat(128)}... (${mebibyte - 128} more bytes)`;

async function thresholds(request: number, reply: number): Promise<void> {
  await shared.client.must("CONFIG", "SET", "commandlog-request-larger-than", request);
  await shared.client.must("CONFIG", "SET", "commandlog-reply-larger-than", reply);
  for (const type of ["large-request", "LARGE-REPLY"])
    await shared.call("COMMANDLOG", "RESET", type);
}

/** Returns size and arguments of each entry, the oldest first. */
async function logged(type: string): Promise<Reply[]> {
  const entries = (await shared.client.must("COMMANDLOG", "GET", -1, type)) as Reply[][];
  return entries.map((entry) => entry.slice(2, 4)).reverse();
}

beforeEach(() => thresholds(mebibyte, mebibyte));

test("large requests are logged with their size, whatever runs them", async () => {
  const lines = [
    ["SET", "k", large],
    ["PUBLISH", "c", large],
    ["EVAL", "return 1", "0", large],
  ];
  const expected = lines.map((line) => [encodeCommand(line).length, [...line.slice(0, -1), cut]]);
  await shared.client.pipeline([...lines, ["SET", "k", "small"], ["MULTI"], ...lines, ["EXEC"]]);
  expect(await logged("large-request")).toEqual([...expected, ...expected]);
  expect(await shared.call("COMMANDLOG", "LEN", "large-reply")).toBe(0);
});

test("so is a large PUBSUB NUMSUB, which does not take the general path", async () => {
  const line = ["PUBSUB", "NUMSUB", large];
  await shared.call(...line);
  expect(await logged("large-request")).toEqual([
    [encodeCommand(line).length, ["PUBSUB", "NUMSUB", cut]],
  ]);
});

test("large replies are logged for the command that has caused them", async () => {
  const script = ["EVAL", "return redis.call('get', 'k')", "0"];
  const lines = [["GET", "k"], script, script];
  await shared.client.pipeline([["SET", "k", large], ["PING"], ...lines, ["STRLEN", "k"]]);
  expect(await logged("large-reply")).toEqual(lines.map((line) => [mebibyte + 12, line]));
});

test("a low threshold is exact, passwords are hidden, and -1 logs nothing", async () => {
  const echo = (length: number): string[] => ["ECHO", "e".repeat(length)];
  const many: Argument[] = ["MGET", ...Array(99).fill("m")];
  await thresholds(100, -1);
  await shared.client.pipeline([echo(78), echo(79), ["AUTH", "p".repeat(79)], many, ["GET", "k"]]);
  expect(await logged("large-request")).toEqual([
    [100, echo(79)],
    [100, ["AUTH", "(redacted)"]],
    [encodeCommand(many).length, [...many.slice(0, 31), "... (69 more arguments)"]],
  ]);
  expect(await logged("large-reply")).toEqual([]);
  await shared.call("CONFIG", "SET", "commandlog-large-request-max-len", 1);
  expect(await shared.call("COMMANDLOG", "LEN", "large-request")).toBe(1);
});

test("the type slow is SLOWLOG", async () => {
  for (const limit of [0, -1]) {
    await shared.client.must("CONFIG", "SET", "commandlog-execution-slower-than", limit);
  }
  const entries = await shared.call("COMMANDLOG", "GET", 1, "slow");
  expect(entries).toHaveLength(1);
  expect(await shared.call("SLOWLOG", "GET", 1)).toEqual(entries);
});

test("wrong counts and types", async () => {
  expect(await shared.fails("COMMANDLOG", "GET", -2, "slow")).toContain("count should be");
  expect(await shared.fails("COMMANDLOG", "LEN", "fast")).toContain("type should be");
});
