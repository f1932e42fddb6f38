import { expect, test } from "bun:test";
import { standingSchema } from "../../../../src/box/peers/schema.ts";
import { runProgram } from "../../../support/run/programs.ts";
import { atollCommand } from "../../../support/servers/server.ts";

test("with --progress, bad arguments are also reported in the form that a box reads", async () => {
  const { code, output, errors } = await runProgram([...atollCommand(), "uplink", "--progress"]);
  const { state, reason } = standingSchema.parse(JSON.parse(output));
  expect([code, state, errors]).toEqual([1, "stopped", `atoll uplink: ${reason}\n`]);
});
