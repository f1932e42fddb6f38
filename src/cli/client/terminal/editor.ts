/** Reads lines from a terminal, with editing, history, completion and hints. */
import { toByteText } from "../../../base/bytes/bytes.ts";
import { splitArguments } from "../../../config/quoting.ts";
import type { Output } from "../output.ts";
import type { Key, KeyName, KeyReader } from "./keys.ts";
import { LineBuffer } from "./line-buffer.ts";
import { LineView } from "./line-view.ts";

export interface EditorHelp {
  readonly history: readonly string[];
  readonly hintFor: (line: string) => string;
  readonly completionsOf: (line: string) => readonly string[];
}

/** For passwords: each character is shown as a star, and nothing is offered. */
export const maskedInput = "masked";

const BELL = "\x07";
const CLEAR_SCREEN = "\x1b[H\x1b[2J";
const DEFAULT_COLUMNS = 80;

export class Editor {
  private readonly buffer = new LineBuffer();
  private readonly view = new LineView();
  private historyAt: number;
  /** The new line, while older ones are shown. */
  private newLine = "";

  constructor(
    private readonly prompt: string,
    private readonly keys: KeyReader,
    private readonly output: Output,
    private readonly help: EditorHelp | typeof maskedInput,
  ) {
    this.historyAt = help === maskedInput ? 0 : help.history.length;
  }

  /** Returns the line, or undefined after Ctrl-C, or after Ctrl-D in an empty line. */
  async read(): Promise<string | undefined> {
    process.stdin.setRawMode(true);
    try {
      this.draw();
      let key = await this.keys.next();
      while (key !== undefined) {
        if ("name" in key && key.name === "tab") {
          key = this.takesTab() ? { text: "\t" } : await this.complete();
        }
        if ("name" in key && key.name === "search") key = await this.search();
        if ("name" in key && key.name === "enter") return this.accept();
        if (this.isEnd(key)) return undefined;
        this.edit(key);
        this.draw();
        key = await this.keys.next();
      }
      return undefined;
    } finally {
      process.stdin.setRawMode(false);
      this.output.print("\n");
      this.output.flush();
    }
  }

  /** In a password and between quotes, there is nothing to complete. */
  private takesTab(): boolean {
    return this.help === maskedInput || splitArguments(this.buffer.textBeforeCursor) === undefined;
  }

  private accept(): string {
    this.buffer.moveToEnd();
    this.draw("");
    return this.buffer.text;
  }

  private isEnd(key: Key): boolean {
    if (!("name" in key)) return false;
    return key.name === "interrupt" || (key.name === "delete-or-end" && this.buffer.isEmpty);
  }

  private edit(key: Key): void {
    if ("text" in key) this.buffer.insert(key.text);
    else this.actions[key.name]?.();
  }

  private readonly actions: Readonly<Partial<Record<KeyName, () => void>>> = {
    backspace: () => this.buffer.deleteBefore(),
    clear: () => {
      this.output.printVerbatim(CLEAR_SCREEN);
      this.view.reset();
    },
    delete: () => this.buffer.deleteAfter(),
    "delete-or-end": () => this.buffer.deleteAfter(),
    "delete-word": () => this.buffer.deletePreviousWord(),
    down: () => this.showHistory(this.historyAt + 1),
    end: () => this.buffer.moveToEnd(),
    home: () => this.buffer.moveToStart(),
    "kill-line": () => this.buffer.replace(""),
    "kill-to-end": () => this.buffer.deleteToEnd(),
    left: () => this.buffer.move(-1),
    "next-word": () => this.buffer.moveToNextWord(),
    "previous-word": () => this.buffer.moveToPreviousWord(),
    right: () => this.buffer.move(1),
    swap: () => this.buffer.swap(),
    up: () => this.showHistory(this.historyAt - 1),
  };

  private showHistory(at: number): void {
    if (this.help === maskedInput) return;
    const { history } = this.help;
    if (at < 0 || at > history.length) return;
    if (this.historyAt === history.length) this.newLine = this.buffer.text;
    this.historyAt = at;
    this.buffer.replace(history[at] ?? this.newLine);
  }

  /** Shows one completion after the other. Returns the first other key; escape restores the line. */
  private async complete(): Promise<Key> {
    const original = this.buffer.text;
    const found = this.help === maskedInput ? [] : this.help.completionsOf(original);
    // After the last one, the original line has its turn.
    const choices = [...found, original];
    for (let at = 0; ; at = (at + 1) % choices.length) {
      this.buffer.replace(choices[at]!);
      if (at === choices.length - 1) this.output.printVerbatim(BELL);
      this.draw();
      const key = (await this.keys.next()) ?? { name: "interrupt" };
      if ("name" in key && key.name === "tab" && found.length > 0) continue;
      if ("name" in key && key.name === "escape") this.buffer.replace(original);
      return key;
    }
  }

  /** Searches the history backwards, as in a shell. Returns the key that ends the search. */
  private async search(): Promise<Key> {
    const original = this.buffer.text;
    const history = this.help === maskedInput ? [] : this.help.history;
    let wanted = "";
    let at = history.length;
    for (;;) {
      const found = history[at] ?? original;
      this.buffer.replace(found);
      this.draw("", `(reverse-i-search)\`${wanted}': `);
      const key = (await this.keys.next()) ?? { name: "interrupt" };
      const isAgain = "name" in key && key.name === "search";
      if ("text" in key) wanted += key.text;
      else if (key.name === "backspace") wanted = wanted.slice(0, -1);
      else if (!isAgain) {
        if (key.name === "escape") this.buffer.replace(original);
        return key.name === "interrupt" ? { name: "unknown" } : key;
      }
      const from = isAgain ? at - 1 : history.length - 1;
      const next =
        wanted === ""
          ? -1
          : history.findLastIndex((line, index) => index <= from && line.includes(wanted));
      if (next >= 0) at = next;
      else this.output.printVerbatim(BELL);
    }
  }

  private draw(hint?: string, prompt = this.prompt): void {
    const { text, textBeforeCursor } = this.buffer;
    const isMasked = this.help === maskedInput;
    const line = {
      prompt,
      text: isMasked ? "*".repeat(text.length) : text,
      textBeforeCursor: isMasked ? "*".repeat(textBeforeCursor.length) : textBeforeCursor,
      hint: hint ?? (this.help === maskedInput ? "" : this.help.hintFor(text)),
    };
    const columns = process.stdout.columns || DEFAULT_COLUMNS;
    this.output.printVerbatim(toByteText(this.view.draw(line, columns)));
    this.output.flush();
  }
}
