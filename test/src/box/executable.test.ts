import { expect, test } from "bun:test";
import { Executable } from "../../../src/box/executable.ts";

test("an encrypted box does not restart into a release without TLS", async () => {
  const executable = new Executable();
  executable.command = () => ["echo", "usage: --join"];
  expect(await executable.problem(undefined)).toBeUndefined();
  expect(await executable.problem({ isEncrypted: true })).toContain("a release without TLS");
});

test("a later release is not judged by the words of its help", async () => {
  const executable = new Executable();
  executable.command = ([first]) => ["echo", first === "--version" ? "x (Atoll 0.10.0)" : "Hilfe"];
  expect(await executable.problem({ isEncrypted: true, isDurable: true })).toBeUndefined();
});

test("a box does not restart into an earlier release that lacks one of its options", async () => {
  const executable = new Executable();
  executable.command = ([first]) => [
    "echo",
    first === "--version" ? "x (Atoll 0.3.0)" : "usage: --join --sentinel",
  ];
  expect(await executable.problem(undefined, ["--join", "a"])).toBeUndefined();
  expect(await executable.problem(undefined, ["--sentinel-port", "1"])).toContain(
    "without --sentinel-port",
  );
  expect(await executable.problem({ members: [], reshaping: {} })).toContain("reshaped");
  expect(await executable.problem(undefined, [], ["hz"])).toBeUndefined();
  expect(await executable.problem(undefined, [], ["aof-preallocate"])).toContain(
    "without aof-preallocate",
  );
});
