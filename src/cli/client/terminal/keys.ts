/** Decodes the bytes from a terminal in raw mode into key presses, for the line editor. */
import { StringDecoder } from "node:string_decoder";
import { readSome } from "../input.ts";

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

const controlKeys: Readonly<Record<string, KeyName>> = {
  "\x01": "home",
  "\x02": "left",
  "\x03": "interrupt",
  "\x04": "delete-or-end",
  "\x05": "end",
  "\x06": "right",
  "\b": "backspace",
  "\t": "tab",
  "\n": "enter",
  "\v": "kill-to-end",
  "\f": "clear",
  "\r": "enter",
  "\x0e": "down",
  "\x10": "up",
  "\x12": "search",
  "\x14": "swap",
  "\x15": "kill-line",
  "\x17": "delete-word",
  "\x7f": "backspace",
};

/** What follows the escape character. */
const escapeKeys: Readonly<Record<string, KeyName>> = {
  "[A": "up",
  "[B": "down",
  "[C": "right",
  "[D": "left",
  "[H": "home",
  "[F": "end",
  OA: "up",
  OB: "down",
  OC: "right",
  OD: "left",
  OH: "home",
  OF: "end",
  "[1~": "home",
  "[3~": "delete",
  "[4~": "end",
  "[7~": "home",
  "[8~": "end",
  "[1;5C": "next-word",
  "[1;5D": "previous-word",
  b: "previous-word",
  f: "next-word",
};

/** Returns the first key of `input` and its length in characters. */
export function decodeKey(input: string): { readonly key: Key; readonly length: number } {
  if (input.startsWith("\x1b")) {
    const [code = ""] = /^(?:\[[0-9;]*[A-Za-z~]|O[A-Za-z]|[a-z])/.exec(input.slice(1)) ?? [];
    const name = code === "" ? "escape" : (escapeKeys[code] ?? "unknown");
    return { key: { name }, length: 1 + code.length };
  }
  // Who presses the tab key waits for the completion. A tab with more behind it was pasted.
  const [text] = /^(?:\P{Cc}+|\t+(?=[\P{Cc}\r\n]))/u.exec(input) ?? [];
  if (text !== undefined) return { key: { text }, length: text.length };
  return { key: { name: controlKeys[input[0] ?? ""] ?? "unknown" }, length: 1 };
}

/** Reads keys from standard input. What was typed in advance stays for the next call. */
export class KeyReader {
  private readonly decoder = new StringDecoder("utf8");
  private input = "";

  /** Returns undefined at the end of the input. */
  async next(): Promise<Key | undefined> {
    while (this.input === "") {
      const bytes = await readSome();
      if (bytes === undefined) return undefined;
      this.input = this.decoder.write(bytes);
    }
    const { key, length } = decodeKey(this.input);
    this.input = this.input.slice(length);
    return key;
  }
}
