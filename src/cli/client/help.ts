/** The `help` command of `atoll cli`: prints the syntax of commands, taken from the server's COMMAND DOCS. */

import { didYouMean } from "../../base/text/spelling.ts";
import { redisVersion } from "../../base/version.ts";
import type { CommandHelp } from "../../commands/help.ts";
import { loadCommandHelp } from "./command-help.ts";
import type { Conversation } from "./conversation.ts";
import type { Output } from "./output.ts";

const genericHelp = `redis-cli ${redisVersion}
To get help about Redis commands type:
      "help @<group>" to get a list of commands in <group>
      "help <command>" for help on <command>
      "help <tab>" to get a list of possible help topics
      "quit" to exit

To set redis-cli preferences:
      ":set hints" enable online hints
      ":set nohints" disable online hints
Set your preferences in ~/.redisclirc
`;

/**
 * Prints help for a command (its first words are enough) or for a group such as `@string`. Returns false if there is
 * none.
 */
export async function printHelp(
  conversation: Conversation,
  topic: readonly string[],
): Promise<boolean> {
  const { output } = conversation;
  if (topic.length === 0) {
    output.print(genericHelp);
    return true;
  }
  if (conversation.connection === undefined) await conversation.connect(true);
  const commands = await loadCommandHelp(conversation);
  const [first = ""] = topic;
  const group = first.startsWith("@") ? first.slice(1).toLowerCase() : undefined;
  const start = topic.join(" ").toUpperCase();
  const found = commands.filter((command) =>
    group === undefined
      ? command.name === start || command.name.startsWith(`${start} `)
      : command.group.toLowerCase() === group,
  );
  for (const command of found) output.printVerbatim(describe(output, command, group === undefined));
  output.print("\r\n");
  if (found.length > 0) return true;
  const topics = commands.flatMap((command) => [command.name, `@${command.group}`]);
  output.printError(
    `There is no help on '${topic.join(" ")}'.${didYouMean(start, new Set(topics))}\n`,
  );
  return false;
}

function describe(output: Output, command: CommandHelp, withGroup: boolean): string {
  const { name, syntax, summary, since, group } = command;
  const line = (label: string, text: string): string =>
    text === "" ? "" : `  \x1b[33m${label}:\x1b[0m ${output.shown(text)}\r\n`;
  return (
    `\r\n  \x1b[1m${output.shown(name)}\x1b[0m \x1b[90m${output.shown(syntax)}\x1b[0m\r\n` +
    line("summary", summary) +
    line("since", since) +
    (withGroup ? line("group", group) : "")
  );
}
