/**
 * Looks up a command in the command table, so that the REST API and the dashboard can check it before sending it, for
 * example whether it may block.
 */
import { CommandFlag } from "../../assembly/command-ids.ts";
import type { CommandRow } from "../commands/row.ts";
import type { CommandTable } from "../commands/table.ts";

/** A server takes these names for an attack by a browser, and closes the client. */
export function looksLikeHttp([name = ""]: readonly string[]): boolean {
  return /^(?:post|host:)$/i.test(name);
}

export function rowOf(
  commands: CommandTable,
  [name = "", second]: readonly string[],
): CommandRow | undefined {
  const row = name.includes("|") ? undefined : commands.lookup(name);
  if (row === undefined || row.subcommands.length === 0 || second === undefined) return row;
  const wanted = second.toLowerCase();
  return row.subcommands.find((child) => child.name === wanted);
}

export function mayBlock({ flags, name }: CommandRow, words: readonly string[]): boolean {
  if ((flags & CommandFlag.Blocking) === 0) return false;
  if (!name.startsWith("xread")) return true;
  for (let at = 1; at < words.length; at++) {
    const option = (words[at] as string).toLowerCase();
    if (option === "block") return true;
    if (option === "streams") break;
    if (option === "group") at += 2;
  }
  return false;
}
