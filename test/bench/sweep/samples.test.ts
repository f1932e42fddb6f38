import { expect, test } from "bun:test";
import { originalRows } from "../../../src/commands/table.ts";
import { callsOf, SAMPLES, unmeasured } from "./samples.ts";

test("every command has a sample, or a reason why it has none", () => {
  const calls = Object.values(SAMPLES).flatMap(callsOf);
  const sampled = calls
    .flatMap((call) => call.replace(/^[-!]/, "").toLowerCase().split(" ; "))
    .flatMap((command) => [command.split(" ", 1)[0], command.split(" ", 2).join("|")]);
  const excused = Object.values(unmeasured).flatMap((names) => names.split(/\s+/));
  const known = new Set([...sampled, ...excused]);
  const names = originalRows()
    .filter((row) => row.subcommands.length === 0 && row.name !== "help")
    .filter((row) => !row.fullName.startsWith("sentinel"))
    .map((row) => row.fullName);
  expect(names.filter((name) => !known.has(name))).toEqual([]);
});
