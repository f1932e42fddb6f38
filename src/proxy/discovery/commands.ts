/**
 * The command table of a site's Sentinel port. It is that of a real sentinel, so unknown commands and wrong numbers of
 * arguments get the errors that libraries know.
 */
import { error, type ReplyValue } from "../../base/redis/reply.ts";
import { commandCount, commandInfo, commandList } from "../../commands/introspect.ts";
import type { CommandRow } from "../../commands/row.ts";
import { namesSharedWithSentinel } from "../../commands/sentinel.ts";
import { CommandTable, originalRow } from "../../commands/table.ts";

/** Keeps a short command from building a long reply. */
const describedNamesMax = 32;

export function discoveryCommands(): CommandTable {
  const rows = [...namesSharedWithSentinel, "sentinel"].flatMap((name) => originalRow(name) ?? []);
  return new CommandTable(
    rows.map((row) => row.without("import-source", "restoring", "resttoken")),
  );
}

/** A real sentinel gives this reply if it reserves the command for its operators. */
export function refusalOf({ fullName }: CommandRow): ReplyValue {
  return error(`NOPERM User default has no permissions to run the '${fullName}' command`);
}

/** Answers COMMAND. Returns undefined for the forms that the port refuses. */
export function describeCommands(
  table: CommandTable,
  subcommand: string | undefined,
  words: readonly string[],
): ReplyValue | undefined {
  if (words.length > describedNamesMax) return undefined;
  if (subcommand === undefined || subcommand === "info") return commandInfo(table, words);
  if (subcommand === "list") return commandList(table, words);
  return subcommand === "count" ? commandCount(table) : undefined;
}
