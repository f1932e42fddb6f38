import { expect, test } from "bun:test";
import { atollVersion, previousRelease } from "../../../src/base/version.ts";
import { Executable } from "../../../src/box/executable.ts";

function problemOf(...command) {
  const executable = new Executable();
  executable.command = () => command;
  return executable.problem();
}

test.each([previousRelease, atollVersion, "0.10.0"])("a box restarts into %s", async (release) => {
  expect(await problemOf("echo", `x (Atoll ${release})`)).toBeUndefined();
});

test.each([
  [["echo", "x (Atoll 0.4.0)"], `is Atoll 0.4.0, and a box of ${atollVersion} can go back only to`],
  [["echo", "Redis server v=7.0.15"], "is not Atoll"],
  [["false"], "does not run (exit code 1)"],
])("a box does not restart into %j", async (command, problem) => {
  expect(await problemOf(...command)).toContain(problem);
});
