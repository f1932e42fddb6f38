/** The report in the log when a bug ends the server. */
import { expect, test } from "bun:test";
import { join } from "node:path";
import { type ServerOptions, startServer } from "../../support/servers/server.ts";

/** Sends the input, or SIGABRT if there is none, and returns the log of the server that has ended. */
async function crash(input: string | undefined, options: ServerOptions = {}): Promise<string> {
  const args = ["--enable-debug-command", "yes", ...(options.args ?? [])];
  const server = await startServer({ ...options, args });
  try {
    if (input === undefined) server.process.kill("SIGABRT");
    else (await server.connect()).send(input);
    expect(await server.process.exited).not.toBe(0);
    await server.untilLogged("BUG REPORT END");
    expect(server.log).not.toContain("This section of the report could not be produced");
    return server.log;
  } finally {
    await server.stop();
  }
}

const showsData = { args: ["--hide-user-data-from-log", "no"] };

test("a fault in the engine is reported with source lines, client, command and state", async () => {
  const log = await crash("CLIENT SETNAME culprit\r\nSET a 1\r\nDEBUG SEGFAULT\r\n", showsData);
  expect(log).toMatch(
    /STACK TRACE.*Out of bounds memory access.*wasm-function.*debug-process\.ts:\d+/s,
  );
  expect(log).toMatch(/CURRENT COMMAND.*name=culprit.*argv\[1\]: "SEGFAULT"/s);
  expect(log).toMatch(/ENGINE REGISTERS.*ArgumentCount=0x2.*db0:keys=1/s);
});

test("the report hides passwords", async () => {
  const preload = join(import.meta.dir, "failing-commands.ts");
  const log = await crash("AUTH swordfish\r\n", { ...showsData, preload });
  expect(log).toContain('argv[1]: "(redacted)"');
  expect(log).not.toContain("swordfish");
});

test("crash-log-enabled no leaves only the stack trace", async () => {
  const log = await crash("DEBUG ASSERT\r\n", { args: ["--crash-log-enabled", "no"] });
  expect(log).toContain("DEBUG ASSERT was called");
  expect(log).not.toContain("CURRENT COMMAND");
});

test("SIGABRT writes a report, too", async () => {
  expect(await crash(undefined)).toMatch(/Received SIGABRT.*No client was being served/s);
});
