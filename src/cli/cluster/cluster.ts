/**
 * The entry point of `atoll cluster`, also called as `redis-trib.rb`. It prints help and reports mistyped commands, and
 * passes valid commands on to `atoll cli`.
 */

import { didYouMean } from "../../base/text/spelling.ts";
import { writeText } from "../../terminal/visible.ts";
import { cli } from "../client/client.ts";
import { helpText } from "../shared/option-help.ts";
import { commands } from "./commands.ts";
import { commandHelp, overviewTable } from "./help.ts";
import { clusterArguments } from "./short-options.ts";

/** Returns the exit code. */
export async function cluster(words: readonly string[], program: string): Promise<number> {
  const args = clusterArguments(words);
  const asksForHelp = args[1] === "help";
  const name = (asksForHelp ? words : words.slice(0, 1)).find(
    (word) => !/^(?:help|--help|-h)$/.test(word),
  );
  if (name === undefined) return print(helpText(overviewTable(commands)));
  const command = Object.hasOwn(commands, name) ? commands[name] : undefined;
  if (command === undefined) {
    const advice = name.startsWith("-")
      ? " The command comes before the options."
      : didYouMean(name, Object.keys(commands));
    writeText(2, `atoll cluster: unknown command '${name}'.${advice} See 'atoll cluster help'.\n`);
    return 1;
  }
  if (asksForHelp) return print(commandHelp(name, command));
  // Scripts from the time of Redis 4 get the output of redis-cli.
  return cli(args, program.startsWith("redis-trib") ? "redis-cli" : "atoll cluster");
}

function print(text: string): number {
  writeText(1, text);
  return 0;
}
