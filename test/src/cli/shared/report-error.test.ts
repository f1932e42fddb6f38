import { expect, test } from "bun:test";
import { runProgram } from "../../../support/run/programs.ts";
import { atollCommand } from "../../../support/servers/server.ts";

test("an error names its subcommand, goes to standard error, and gives exit code 1", async () => {
  expect(await runProgram([...atollCommand(), "ping", "-p", "x"])).toEqual({
    code: 1,
    output: "",
    errors: 'atoll ping: "x" is not a port\n',
  });
});
