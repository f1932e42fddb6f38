/** Reads the arguments of the commands that act on a directory of `atoll up`: status, down, restart, leave and config. */
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import type { ParseArgsOptionsConfig } from "node:util";
import { accessProblem, holdsBox, SERVICE_DIRECTORY } from "../../box/paths.ts";
import { DIRECTORY } from "../../supervisor/directory.ts";
import { directoryProblem } from "../../supervisor/texts.ts";
import { writeText } from "../../terminal/visible.ts";
import { type CommandTable, text } from "../shared/option-rows.ts";
import { type Arguments, readArguments } from "../shared/option-table.ts";
import { errorText, isBad, readOptions, reportError } from "../shared/own-options.ts";

export const directoryOption = {
  dir: text(
    "PATH",
    `the directory of atoll up (default ./${DIRECTORY}, or else ${SERVICE_DIRECTORY})`,
  ),
};

/** Does what `readArguments` does for a table with `directoryOption`. It also checks the directory, and adds its absolute path. */
export function readDirectoryCommand<Rows extends typeof directoryOption>(
  table: CommandTable<Rows>,
  argv: readonly string[],
): (Arguments<Rows> & { readonly directory: string }) | number {
  const command = readArguments(table, argv);
  if (typeof command === "number") return command;
  const directory = command.values.dir ?? defaultDirectory();
  const problem = directoryProblem(directory) ?? accessProblem(directory);
  if (problem !== undefined) return reportError(table.name, problem);
  return { ...command, directory: resolve(directory) };
}

const COMMON = { dir: { type: "string" }, help: { type: "boolean", short: "h" } } as const;

/** Returns the options and the directory's absolute path. Otherwise prints the reason or the help, and returns the exit code. */
export function readCommand<const Options extends ParseArgsOptionsConfig>(
  name: string,
  argv: readonly string[],
  help: string,
  options: Options,
  positionals?: string[],
) {
  const values = readOptions(name, argv, { ...options, ...COMMON }, [], positionals);
  if (isBad(values)) return reportError(name, errorText(values));
  const common: { readonly dir?: string; readonly help?: boolean } = values;
  if (common.help) {
    writeText(1, help);
    return 0;
  }
  const directory = common.dir ?? defaultDirectory();
  const problem = directoryProblem(directory) ?? accessProblem(directory);
  if (problem !== undefined) return reportError(name, problem);
  return { values, directory: resolve(directory) };
}

export function defaultDirectory(local = DIRECTORY, service = SERVICE_DIRECTORY): string {
  if (existsSync(local)) return local;
  return holdsBox(service) || accessProblem(service) !== undefined ? service : local;
}
