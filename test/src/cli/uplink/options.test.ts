import { expect, test } from "bun:test";
import { statusSchema } from "../../../../src/box/peers/schema.ts";
import { parseArguments } from "../../../../src/cli/shared/option-table.ts";
import { jobOptionsOf, uplinkOptionsOf, uplinkTable } from "../../../../src/cli/uplink/options.ts";
import { runProgram } from "../../../support/run/programs.ts";
import { atollCommand } from "../../../support/servers/server.ts";

test("with --progress, bad arguments are also reported in the form that a box reads", async () => {
  const { code, output, errors } = await runProgram([...atollCommand(), "uplink", "--progress"]);
  const { state, reason } = statusSchema.parse(JSON.parse(output));
  expect([code, state, errors]).toEqual([1, "stopped", `atoll uplink: ${reason}\n`]);
});

test.each([
  ["--centre-retention 365", "with their unit"],
  ["--centre-retention 6m", "with their unit"],
  ["--centre-maxlen 0", "above 0"],
  ["--centre-maxlen 1.000", "a number of entries"],
  ["--outbox-groups 0", "needs --outbox"],
  ["--outbox --outbox-groups all", "a number of consumer groups"],
  ["--outbox-keys=", "needs"],
  ["skip --outbox-of centre:1", "is only for remove"],
  ["remove --outbox-of a@b", "needs an address"],
  ["--dry-run", "is only for start-now"],
  ["skip --check", "is not for start-now"],
  ["skip --id 1-0", "needs skip and --only"],
  ["skip --only k --id next", "needs an ID"],
  ["remove --only k", "is not for remove"],
  ["remove --dir box", "cannot be combined"],
])("%s is refused", (typed, cause) => {
  const argv = `${typed} site:1 redis://centre --keys k --prefix p:`.split(" ");
  const { values, words } = parseArguments(uplinkTable, argv);
  expect(() => jobOptionsOf(values, words) ?? uplinkOptionsOf(values, words)).toThrow(cause);
});
