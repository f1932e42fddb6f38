import { describe, expect, test } from "bun:test";
import { CommandStat } from "../../assembly/abi.ts";
import { CommandLimit } from "../../assembly/command-ids.ts";
import { CommandTable, type EngineRow, statCount } from "../../src/commands/table.ts";
import { Session, sound, startEngines } from "../support/engine/harness.ts";

for (const instance of await startEngines()) {
  const { engine } = instance;
  const session = new Session(instance);

  describe(`the command table (${instance.name})`, () => {
    test("finds and counts as many rows as its limit says", () => {
      const rows = new CommandTable().engineRows();
      const object = rows.find(({ name }) => name === "object") as EngineRow;
      const added = Array.from({ length: CommandLimit.Rows - statCount }, (_, index) => ({
        ...(object.subcommands[0] as EngineRow),
        name: `added${index}`,
        arity: 9,
        stat: statCount + index,
      }));
      const longer = { ...object, subcommands: [...object.subcommands, ...added] };
      engine.setCommands([...rows.filter((row) => row !== object), longer]);
      for (const { name, stat } of added) {
        const error = `ERR wrong number of arguments for 'object|${name}' command`;
        expect(session.call("OBJECT", name)).toEqual({ error });
        expect(engine.counters.commandStat(stat, CommandStat.Rejected)).toBe(1);
      }
      expect(engine.counters.errorCounts()).toEqual([["ERR", added.length]]);
    });

    test.each([74, 75, 128, 9000, 70_000])("a command may get a name of %d bytes", (length) => {
      const name = "n".repeat(length);
      const table = new CommandTable();
      table.rename("echo", name);
      engine.setCommands(table.engineRows());
      expect(session.call(name.toUpperCase(), "hello")).toBe("hello");
      expect(session.call(`${name.slice(1)}m`, "hello")).toHaveProperty("error");
      const error = `ERR wrong number of arguments for '${name.slice(0, 128)}' command`;
      expect(session.call(name)).toEqual({ error });
      expect([session.call("PING"), sound(instance)]).toEqual(["PONG", true]);
    });
  });
}
