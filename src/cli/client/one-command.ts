/** Runs the single command that was given as arguments to `atoll cli`, or the Lua script given with `--eval`. */
import { readFileSync } from "node:fs";
import { latin1Text } from "../../base/bytes/bytes.ts";
import { systemText } from "../../remote/system-text.ts";
import type { Conversation } from "./conversation.ts";
import { Exit } from "./exit.ts";
import { printHelp } from "./help.ts";
import { readAll } from "./input.ts";
import { type Options, unquoteAll } from "./options.ts";
import { type Output, refuse } from "./output.ts";

/** Returns the exit code. */
export async function runCommand(conversation: Conversation): Promise<number> {
  const { options, output } = conversation;
  const args = await completeArguments(options, output);
  return (await issue(conversation, args, options.repeat)) ? 0 : 1;
}

/** `help` and `sync` are handled here; all else is sent. */
export async function issue(
  conversation: Conversation,
  args: readonly string[],
  repeat: number,
): Promise<boolean> {
  if (/^(?:help|\?)$/i.test(args[0] ?? "")) {
    return printHelp(conversation, args.slice(1));
  }
  // The reply is a file and a stream of commands, which only the mode of --replica can read.
  if (args.length === 1 && /^sync$/i.test(args[0]!)) {
    if (conversation.connection === undefined && !(await conversation.connect())) return false;
    conversation.output.print("Entering replica output mode...  (press Ctrl-C to quit)\n");
    return (await import("./modes/replica.ts")).printReplication(
      conversation.connection!,
      conversation,
    );
  }
  return conversation.run(args, repeat);
}

async function completeArguments(options: Options, output: Output): Promise<readonly string[]> {
  const args = options.quotedInput ? unquoteAll(options.command) : options.command;
  if (args === undefined) {
    output.print("Invalid quoted string\n");
    throw new Exit(1);
  }
  return withInput(args, options, output);
}

/** Inserts the argument from standard input if -x or -X asks for it. */
export async function withInput(
  args: readonly string[],
  options: Options,
  output: Output,
): Promise<readonly string[]> {
  if (options.lastFromInput) return [...args, await readAll()];
  if (options.inputTag === undefined) return args;
  const place = args.indexOf(options.inputTag);
  if (place < 0) refuse(output, "Using -X option but stdin tag not match.");
  return args.with(place, await readAll());
}

/** Sends the script at `path` with EVAL. In the arguments, a comma separates keys from values. */
export async function evaluateFile(conversation: Conversation, path: string): Promise<number> {
  const { options, output } = conversation;
  let script: string;
  try {
    script = latin1Text(readFileSync(Buffer.from(path, "latin1")));
  } catch (error) {
    output.printError(`Can't open file '${path}': ${systemText(error)}\n`);
    return 1;
  }
  const comma = options.command.indexOf(",");
  const keys = comma < 0 ? options.command : options.command.slice(0, comma);
  const values = comma < 0 ? [] : options.command.slice(comma + 1);
  const args = ["EVAL", script, String(keys.length), ...keys, ...values];
  return (await conversation.run(args, options.repeat)) ? 0 : 1;
}
