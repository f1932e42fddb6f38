/** The interactive mode: commands typed at a prompt. */
import { fromByteText, toByteText } from "../../../base/bytes/bytes.ts";
import { type CommandHelp, completionsOf, hintFor } from "../../../commands/help.ts";
import { splitArguments } from "../../../config/quoting.ts";
import { loadCommandHelp } from "../command-help.ts";
import type { Conversation } from "../conversation.ts";
import type { Output } from "../output.ts";
import { type LineSource, readAndRun, setPreference } from "../read-eval.ts";
import { Editor, maskedInput } from "./editor.ts";
import { dotFile, History, readLines } from "./history.ts";
import { KeyReader } from "./keys.ts";

export async function interact(conversation: Conversation): Promise<number> {
  const lines = new TypedLines(conversation);
  for (const line of readLines(dotFile("RCFILE", ".redisclirc"))) {
    const words = splitArguments(line);
    if (words === undefined || words.length === 0) continue;
    const problem = setPreference(lines, words);
    if (problem !== "") conversation.output.print(`.redisclirc: ${problem}`);
  }
  return readAndRun(conversation, lines);
}

class TypedLines implements LineSource {
  private readonly keys = new KeyReader();
  private readonly history = new History(dotFile("HISTFILE", ".rediscli_history"));
  /** Atoll's own commands until there is a connection. */
  private commands: readonly CommandHelp[] = [];
  private areFromServer = false;
  private hasHints = true;

  constructor(private readonly conversation: Conversation) {}

  async next(prompt: string): Promise<string | undefined> {
    const isConnected = this.conversation.connection !== undefined;
    if (this.commands.length === 0 || (isConnected && !this.areFromServer)) {
      this.commands = await loadCommandHelp(this.conversation);
      this.areFromServer = isConnected;
    }
    const editor = new Editor(prompt, this.keys, this.conversation.output, {
      history: this.history.lines,
      hintFor: (line) => (this.hasHints ? hintFor(line, this.commands) : ""),
      completionsOf: (line) => completionsOf(line, this.commands),
    });
    const line = await editor.read();
    return line === undefined ? undefined : toByteText(line);
  }

  remember(line: string): void {
    this.history.add(fromByteText(line));
  }

  setHints(areShown: boolean): void {
    this.hasHints = areShown;
  }
}

/** Asks for a password without showing it. */
export async function askPassword(prompt: string, output: Output): Promise<string> {
  const password = await new Editor(prompt, new KeyReader(), output, maskedInput).read();
  return toByteText(password ?? "");
}
