/** `test/src/main.first-steps.test.ts` runs the help of each subcommand. */
import { expect, test } from "bun:test";
import { serverUsage } from "../../../src/cli/help.ts";
import { runProgram } from "../../support/run/programs.ts";
import { atollCommand } from "../../support/servers/server.ts";

test("the usage of the server has the name by which it was called", () => {
  expect(serverUsage("valkey-server")).toStartWith("Usage: valkey-server [/path/to/redis.conf]");
  expect(serverUsage("valkey-server")).not.toContain("atoll");
});

test.each([
  ["rebalance", "cluster rebalance"],
  ["benchmrak", "benchmark"],
])("for the unknown subcommand %s, '%s' is suggested", async (word, meant) => {
  const { code, errors } = await runProgram([...atollCommand(), word]);
  expect(code, errors).toBe(1);
  expect(errors).toEndWith(`Did you mean 'atoll ${meant}'?\n`);
});
