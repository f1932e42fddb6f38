import { expect, test } from "bun:test";
import { Executable } from "../../../src/box/executable.ts";

test("an encrypted box does not restart into a release without TLS", async () => {
  const executable = new Executable();
  executable.command = () => ["echo", "usage: --join"];
  expect(await executable.problem(false)).toBeUndefined();
  expect(await executable.problem(true)).toContain("a release without TLS");
});
