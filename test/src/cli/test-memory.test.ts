import { expect, test } from "bun:test";
import { runProgram } from "../../support/run/programs.ts";
import { atollCommand } from "../../support/servers/server.ts";

const run = (size: string) => runProgram([...atollCommand(), "server", "--test-memory", size]);

test("working memory passes", async () => {
  const output = "\rTested 2 of 2 MB\nYour memory passed this test.\n";
  expect(await run("2")).toEqual({ code: 0, output, errors: "" });
});

test("the size must be a number of megabytes", async () => {
  const errors = "Please specify the amount of memory to test in megabytes.\n";
  expect(await run("2gb")).toEqual({ code: 1, output: "", errors });
});
