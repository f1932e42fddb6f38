import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { withoutPasswords } from "../../../../src/base/tools/hidden-passwords.ts";
import { runProgram } from "../../../support/run/programs.ts";
import { atollCommand, startServer, until } from "../../../support/servers/server.ts";

test.each([
  ["uplink -a secret --user ann", "uplink -a * --user ann"],
  ["status --password=secret --pass secret", "status --password=* --pass *"],
  ["cli -u redis://ann:se@cret@host:1/0", "cli -u redis://*@host:1/0"],
  ["cli -u redis://host --askpass get key", "cli -u redis://host --askpass get key"],
])("%s is shown as %s", (given, shown) => {
  expect(withoutPasswords(given.split(" ")).join(" ")).toBe(shown);
});

test("a tool logs in with a password that the process list does not show", async () => {
  const server = await startServer({ args: ["--requirepass", "hunter2"] });
  const words = ["cli", "-p", String(server.port), "-a", "hunter2", "blpop", "jobs", "0"];
  const tool = Bun.spawn([...atollCommand(), ...words], { stdout: "ignore", stderr: "ignore" });
  try {
    const client = await server.connect();
    await client.must("AUTH", "hunter2");
    await until(async () => (await client.must("INFO", "clients")).includes("blocked_clients:1"));
    expect(readFileSync(`/proc/${tool.pid}/cmdline`, "latin1")).not.toContain("hunter2");
  } finally {
    tool.kill();
    await tool.exited;
    await server.stop();
  }
});

test("a tool that starts itself again still has its password", async () => {
  const server = await startServer({ args: ["--requirepass", "hunter2"] });
  try {
    const words = ["backup", `127.0.0.1:${server.port}`, `${server.directory}/target`];
    const options = ["-a", "hunter2", "--allow-unencrypted"];
    const { code, output, errors } = await runProgram([...atollCommand(), ...words, ...options]);
    expect(code, output + errors).toBe(0);
  } finally {
    await server.stop();
  }
});
