/** Reads commands line by line, from a terminal or from a pipe, and runs them. */
import { hasSecret } from "../../commands/secrets.ts";
import { splitArguments } from "../../config/quoting.ts";
import type { Conversation } from "./conversation.ts";
import { Exit } from "./exit.ts";
import { issue } from "./one-command.ts";
import { integerOf } from "./options.ts";

/** Where lines come from. */
export interface LineSource {
  /** Returns the next line without its end, or undefined at the end of the input. */
  next(prompt: string): Promise<string | undefined>;
  /** Called for each line that may be kept in the history. */
  remember?(line: string): void;
  setHints?(areShown: boolean): void;
}

/** From this time on, the duration of a command is printed. */
const SLOW_MS = 500;
const CLEAR_SCREEN = "\x1b[H\x1b[2J";

export async function readAndRun(conversation: Conversation, lines: LineSource): Promise<number> {
  conversation.isInteractive = true;
  for (;;) {
    conversation.output.flush();
    const line = await lines.next(conversation.prompt);
    if (line === undefined) return 0;
    try {
      await runLine(conversation, lines, line);
    } catch (error) {
      if (error instanceof Exit) return error.code;
      throw error;
    }
  }
}

async function runLine(conversation: Conversation, lines: LineSource, line: string): Promise<void> {
  const { output } = conversation;
  const words = splitArguments(line);
  if (words === undefined) {
    output.print("Invalid argument(s)\n");
    lines.remember?.(line);
    return;
  }
  const [first] = words;
  if (first === undefined) return;
  const isRepeated = words.length > 1 && /^\s*[+-]?\d+$/.test(first);
  const repeat = isRepeated ? Number(first) : 1;
  if (repeat <= 0 || !Number.isSafeInteger(repeat)) {
    output.print("Invalid redis-cli repeat command option value.\n");
    return;
  }
  const command = isRepeated ? words.slice(1) : words;
  if (!hasSecret(command)) lines.remember?.(line);
  if (await runOwnCommand(conversation, lines, words)) return;

  const startedAt = performance.now();
  await issue(conversation, command, repeat);
  const elapsedMs = performance.now() - startedAt;
  if (lines.setHints !== undefined && isForShell(command)) {
    output.print(
      "This looks like a shell command. Leave this prompt with 'quit' before you enter it.\n",
    );
  }
  if (elapsedMs >= SLOW_MS && conversation.options.format === "standard") {
    output.print(`(${(elapsedMs / 1000).toFixed(2)}s)\n`);
  }
}

const programs = ["atoll", "redis-cli", "valkey-cli", "redis-trib.rb"];
const clusterCommands = ["create", "check", "fix", "reshard", "rebalance", "add-node", "del-node"];

/** Returns true for lines such as `redis-cli --cluster create ...`, which newcomers enter at the prompt. */
function isForShell([name = "", subcommand = ""]: readonly string[]): boolean {
  return programs.includes(name) || (name === "cluster" && clusterCommands.includes(subcommand));
}

/** Runs the commands that are not for the server. Returns false for all others. */
async function runOwnCommand(
  conversation: Conversation,
  lines: LineSource,
  words: readonly string[],
): Promise<boolean> {
  const { output } = conversation;
  const name = words[0]!.toLowerCase();
  if (name === "quit" || name === "exit") throw new Exit(0);
  if (name.startsWith(":")) {
    output.print(setPreference(lines, words));
  } else if (name === "restart") {
    output.print("Use 'restart' only in Lua debugging mode.\n");
  } else if (name === "connect" && words.length === 3) {
    conversation.host = words[1]!;
    conversation.port = integerOf(words[2]!);
    await conversation.connect();
  } else if (name === "clear" && words.length === 1) {
    output.printVerbatim(CLEAR_SCREEN);
  } else {
    return false;
  }
  return true;
}

/** Runs `:set hints` and the like. Returns what is wrong with it, or "". */
export function setPreference(lines: LineSource, words: readonly string[]): string {
  const [name = "", value] = words;
  if (name.toLowerCase() !== ":set" || value === undefined) {
    return `unknown redis-cli internal command '${name}'\n`;
  }
  const isOff = value.toLowerCase() === "nohints";
  if (!isOff && value.toLowerCase() !== "hints") {
    return `unknown redis-cli preference '${value}'\n`;
  }
  lines.setHints?.(!isOff);
  return "";
}
