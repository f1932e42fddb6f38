/**
 * Tests the lists of commands that dashboard actions require. `jobs.cluster.slow.test.ts` shows that the lists are
 * sufficient, by running the actions as a user with no other permissions.
 */
import { expect, test } from "bun:test";
import { CommandTable } from "../../../src/commands/table.ts";
import { actionCommands, rightName } from "../../../src/dashboard/action-rights.ts";
import { rowOf } from "../../../src/http/command-rows.ts";

test("each command exists, and is named as an ACL rule names it", () => {
  const table = new CommandTable();
  const commands = [actionCommands.cluster, actionCommands.servers].flatMap(Object.values).flat();
  expect(commands.map((words) => rightName(words).replace(" for all keys", ""))).toEqual(
    commands.map((words) => rowOf(table, words)?.fullName),
  );
});
