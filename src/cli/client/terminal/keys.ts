/** Reads key presses from a terminal in raw mode, and names them by what they do in the line editor. */
import { emitKeypressEvents, type Interface, type Key as Keypress } from "node:readline";
import { PassThrough } from "node:stream";
import { readSome } from "../input.ts";
import type { ByteSource } from "../text-input.ts";

/** A named key, or text that was typed or pasted. */
export type Key = { readonly name: KeyName } | { readonly text: string };

export type KeyName =
  | "backspace"
  | "clear"
  | "delete"
  | "delete-or-end"
  | "delete-word"
  | "down"
  | "end"
  | "enter"
  | "escape"
  | "home"
  | "interrupt"
  | "kill-line"
  | "kill-to-end"
  | "left"
  | "next-word"
  | "previous-word"
  | "right"
  | "search"
  | "swap"
  | "tab"
  | "unknown"
  | "up";

/** The keys are named as `node:readline` names them. */
const bindings: Readonly<Record<string, KeyName>> = {
  backspace: "backspace",
  delete: "delete",
  down: "down",
  end: "end",
  enter: "enter",
  escape: "escape",
  home: "home",
  left: "left",
  return: "enter",
  right: "right",
  tab: "tab",
  up: "up",
  "ctrl-a": "home",
  "ctrl-b": "left",
  "ctrl-c": "interrupt",
  "ctrl-d": "delete-or-end",
  "ctrl-e": "end",
  "ctrl-f": "right",
  "ctrl-k": "kill-to-end",
  "ctrl-l": "clear",
  "ctrl-n": "down",
  "ctrl-p": "up",
  "ctrl-r": "search",
  "ctrl-t": "swap",
  "ctrl-u": "kill-line",
  "ctrl-w": "delete-word",
  "ctrl-left": "previous-word",
  "ctrl-right": "next-word",
  "meta-b": "previous-word",
  "meta-f": "next-word",
};

/** An escape character with nothing behind it for this long is the escape key, and not the start of a sequence. */
const ESCAPE_WAIT_MS = 50;

/** Reads keys from standard input. What was typed in advance stays for the next call. */
export class KeyReader {
  private readonly decoder = new PassThrough();
  private readonly keys: Key[] = [];
  private reading: Promise<void> | undefined;
  private isAtEnd = false;
  private wake = (): void => {};

  constructor(private readonly read: ByteSource = readSome) {
    emitKeypressEvents(this.decoder, { escapeCodeTimeout: ESCAPE_WAIT_MS } as unknown as Interface);
    this.decoder.on("keypress", (_, keypress: Keypress) => {
      this.add(keyOf(keypress));
      this.wake();
    });
  }

  /** Returns undefined at the end of the input. */
  async next(): Promise<Key | undefined> {
    while (this.keys.length === 0 && !this.isAtEnd) {
      this.reading ??= this.readMore();
      // The escape key is reported by a timer, while the read still waits.
      await Promise.race([this.reading, new Promise<void>((resolve) => (this.wake = resolve))]);
    }
    return this.keys.shift();
  }

  private async readMore(): Promise<void> {
    const bytes = await this.read();
    this.reading = undefined;
    if (bytes === undefined) this.isAtEnd = true;
    else this.decoder.emit("data", bytes);
  }

  /** Joins pasted characters, so that the editor draws them once. */
  private add(key: Key): void {
    if ("text" in key || key.name === "enter") {
      // A user who presses the tab key waits for the completion. Tabs with more behind them were pasted.
      const tabs = this.keys.splice(this.keys.findLastIndex((each) => !isTab(each)) + 1);
      if (tabs.length > 0) this.add({ text: "\t".repeat(tabs.length) });
    }
    const last = this.keys.at(-1);
    if ("text" in key && last !== undefined && "text" in last)
      this.keys[this.keys.length - 1] = { text: last.text + key.text };
    else this.keys.push(key);
  }
}

function isTab(key: Key): boolean {
  return "name" in key && key.name === "tab";
}

function keyOf({ sequence = "", name = "", ctrl, meta }: Keypress): Key {
  if (/^\P{Cc}+$/u.test(sequence)) return { text: sequence };
  const modifier = ctrl ? "ctrl-" : meta ? "meta-" : "";
  return { name: bindings[modifier + name] ?? bindings[name] ?? "unknown" };
}
