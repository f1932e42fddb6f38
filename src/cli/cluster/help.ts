/**
 * The help texts of `atoll cluster`. `atoll cli --cluster help` prints redis-cli's command list instead, which is in
 * `commands.ts`.
 */

import {
  type CommandTable,
  flag,
  grouped,
  type OptionRows,
  text,
} from "../../base/tools/option-rows.ts";
import { clusterRows } from "../client/cluster-options.ts";
import type { ClusterOptions } from "../client/options.ts";
import { loginOptions } from "../shared/login-options.ts";
import { helpText } from "../shared/option-help.ts";

export interface CommandFacts {
  readonly args: string;
  /** What only the help of redis-cli adds to them. */
  readonly argsNote?: string;
  /** As the help of redis-cli lists them: `replicas <arg>`. */
  readonly options: readonly string[];
  /** Options that also have an effect. */
  readonly moreOptions?: readonly string[];
  /** One sentence. */
  readonly about: string;
}

/** Options that have another meaning for one command. */
const specialRows: OptionRows = {
  "restore force": flag("restore even if memory is tight, unless the data cannot fit"),
  "import from": text("HOST:PORT", "the standalone server to import from"),
};

const commonOptions = {
  ...grouped("For all commands", {
    json: flag("print the result as one JSON object"),
    progress: clusterRows["progress"]!,
    verbose: flag("print more, such as each slot that moves"),
  }),
  ...loginOptions,
};

type Commands = Readonly<Record<string, CommandFacts>>;

export function overviewTable(commands: Commands): CommandTable {
  const lines = Object.entries(commands).map(([name, { about }]) => `  ${name.padEnd(13)}${about}`);
  return {
    name: "cluster",
    usage: ["COMMAND HOST:PORT ... [options]"],
    about: `Creates, checks and changes a cluster of running nodes. The address is that of any of its nodes.

${lines.join("\n")}`,
    options: commonOptions,
    notes: "'atoll cluster help <command>' shows the arguments and options of a command.",
  };
}

/** Returns the table of `atoll cluster` itself, and one with the further options of each command. */
export function clusterTables(commands: Commands): CommandTable[] {
  const own = Object.entries(commands).filter(([name]) => name !== "help");
  return [overviewTable(commands), ...own.map(([name, command]) => commandTable(name, command))];
}

function commandTable(name: string, command: CommandFacts): CommandTable {
  const rows = optionsOf(command).map((option) => {
    const row = specialRows[`${name} ${option}`] ?? clusterRows[option]!;
    // Valkey's name of an option comes first, because it uses the words of the manual.
    const [shown, ...aliases] = [...(row.aliases ?? []), option];
    return [shown, { ...row, aliases }];
  });
  return {
    name: `cluster ${name}`,
    usage: [`${command.args} [options]`],
    about: command.about,
    options: Object.fromEntries(rows),
  };
}

export function usageLine(name: string, { args }: CommandFacts): string {
  return `Usage: atoll cluster ${name} ${args} [options]\n`;
}

export function commandHelp(name: string, command: CommandFacts): string {
  const table = commandTable(name, command);
  return helpText({ ...table, options: { ...table.options, ...commonOptions } });
}

/** Returns a warning for each given option that the command does not use. */
export function idleOptions(name: string, command: CommandFacts, given: ClusterOptions): string {
  const used = [...optionsOf(command), "yes", "progress"];
  const nameOf = (option: string): string => (option === "slave" ? "replica" : option);
  return [...given.keys()]
    .filter((option) => !used.includes(option))
    .map(
      (option) =>
        `Warning: --${nameOf(option)} has no effect on ${name}; see 'atoll cluster help ${name}'\n`,
    )
    .join("");
}

function optionsOf({ options, moreOptions = [] }: CommandFacts): string[] {
  return [...options, ...moreOptions].map((option) => option.split(" ")[0]!);
}
