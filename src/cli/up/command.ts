/**
 * Reads the arguments of the commands that act on a directory of `atoll up`: status, down, restart, leave and config.
 */
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { type CommandTable, text } from "../../base/tools/option-rows.ts";
import { accessProblem, holdsBox, SERVICE_DIRECTORY } from "../../box/paths.ts";
import { DIRECTORY } from "../../supervisor/directory.ts";
import { directoryProblem } from "../../supervisor/texts.ts";
import { type Arguments, readArguments } from "../shared/option-table.ts";
import { reportError } from "../shared/report-error.ts";

export const directoryOption = {
  dir: text(
    "PATH",
    `the directory of atoll up (default ./${DIRECTORY}, or else ${SERVICE_DIRECTORY})`,
  ),
};

/**
 * Does what `readArguments` does for a table with `directoryOption`. It also checks the directory, and adds its
 * absolute path.
 */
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

export function defaultDirectory(local = DIRECTORY, service = SERVICE_DIRECTORY): string {
  if (existsSync(local)) return local;
  return holdsBox(service) || accessProblem(service) !== undefined ? service : local;
}
