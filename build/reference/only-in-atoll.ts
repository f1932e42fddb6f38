/** Generates the lists in docs/reference/only-in-atoll.md: everything in Atoll's tables that Redis and Valkey lack. */

import type { CommandTable } from "../../src/base/tools/option-rows.ts";
import { boxSettingNames } from "../../src/box/share/box-settings.ts";
import { ownArgumentsTable, ownCommandsTable } from "./commands.ts";
import { ownDirectivesTable } from "./directives.ts";
import { code, type Parts, table } from "./markdown.ts";
import { commandTables, subcommandLink } from "./options.ts";

/** The subcommands that imitate a program of Redis. Any other subcommand is listed as Atoll's own. */
const fromRedis = [
  /^(?:check-aof|check-rdb|cluster|consistency-test|create-cluster)$/,
  /^cluster (?:create|check|info|fix|reshard|rebalance|add-node|del-node|call|set-timeout|import|backup)$/,
];

export function onlyInAtollParts(): Parts {
  const subcommands = commandTables
    .filter(({ name }) => !fromRedis.some((names) => names.test(name)))
    .map((command) => [subcommandLink(command), summaryOf(command)]);
  return {
    subcommands: table(["subcommand", "what it does"], subcommands),
    commands: ownCommandsTable(),
    arguments: ownArgumentsTable(),
    directives: ownDirectivesTable(),
    siteDirectives: boxSettingNames.map(code).join(", "),
  };
}

/** Returns the first sentence of the subcommand's help. */
function summaryOf({ about }: CommandTable): string {
  return about.replace(/(?<=\.)\s.*/s, "").replaceAll("\n", " ");
}
