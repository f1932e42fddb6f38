/** Calls every command and subcommand of the table, to find those that have a row but no function. */
import { expect, test } from "bun:test";
import { connect } from "node:net";
import { Command, CommandGroup } from "../../../assembly/command-ids.ts";
import type { CommandRow } from "../../../src/commands/row.ts";
import { CommandTable, originalRows, statIndex } from "../../../src/commands/table.ts";
import { encodeCommand } from "../../support/clients/resp-client.ts";
import { Session, startEngines } from "../../support/engine/harness.ts";
import { startServer } from "../../support/servers/server.ts";

/** Those of a data server, without the containers that cannot be called alone. */
const rows = new CommandTable().rows
  .flatMap((row) => [row, ...row.subcommands])
  .filter((row) => row.subcommands.length === 0 || row.arity === -1);

/** Returns a short call. `x` is no port, time or mode, so nothing connects, waits or stops. */
function callOf(row: CommandRow): string[] {
  const words = row.fullName.split("|");
  const count = ["shutdown", "failover"].includes(row.name) ? 2 : Math.abs(row.arity);
  return [...words, ...Array.from({ length: count - words.length }, () => "x")];
}

test("each id has a row", () => {
  const ids = new Set(originalRows().map(statIndex));
  const all = Array.from({ length: Command.Count - 1 }, (_, index) => index + 1);
  expect(all.filter((id) => !ids.has(id)).map((id) => Command[id])).toEqual([]);
});

test("each command of the engine has a case", async () => {
  const groups = new Map(new CommandTable().engineRows().map(({ name, group }) => [name, group]));
  const missing: string[] = [];
  let [instance] = await startEngines();
  for (const row of rows.filter(({ host }) => !host)) {
    const argv = callOf(row);
    try {
      expect(new Session(instance!).call(...argv)).toBeDefined();
    } catch (error) {
      if (!(error instanceof WebAssembly.RuntimeError)) throw error;
      const group = groups.get(argv[0] ?? "") ?? CommandGroup.Other;
      const place =
        group === CommandGroup.Other
          ? "run in assembly/execution/run.ts"
          : `run${CommandGroup[group]} in assembly/types/${row.group}/${row.group}.ts`;
      missing.push(`${row.fullName} stops the engine: is its case in ${place}?`);
      [instance] = await startEngines();
    }
  }
  expect(missing).toEqual([]);
});

/** Returns the first bytes that the server sends, which need not be a whole reply; none if it closes the connection. */
function answerTo(argv: readonly string[], port: number): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = connect(port, "127.0.0.1");
    socket.once("data", (bytes) => {
      resolve(bytes.toString("latin1"));
      socket.destroy();
    });
    socket.on("close", () => resolve("")).on("error", reject);
    socket.write(encodeCommand(argv));
  });
}

test.each(["no", "yes"])(
  "each command of the host has a handler, cluster-enabled %s",
  async (on) => {
    const args = [
      "--cluster-enabled",
      on,
      "--repl-diskless-sync-delay",
      "0",
      "--shutdown-timeout",
      "0",
    ];
    args.push("--enable-debug-command", "yes", "--enable-module-command", "yes");
    const server = await startServer({ args, cluster: true });
    try {
      for (const row of rows.filter(({ host }) => host)) {
        const answer = await answerTo(callOf(row), server.port);
        const lacksHandler = `${row.fullName} has no handler in src/node/commands/`;
        expect(answer, lacksHandler).not.toBe("");
        // These two give the same error for `x` as for a subcommand without a handler.
        if (row.name === "debug" || row.name === "slot-stats") continue;
        expect(answer, lacksHandler).not.toStartWith("-ERR unknown subcommand");
      }
    } finally {
      await server.stop();
    }
  },
);
