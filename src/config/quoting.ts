/**
 * The quoting rules of redis.conf, of inline commands and of `redis-cli` input. Text is Latin-1, one character per
 * byte, so that `\xHH` can stand for any byte.
 */

import { escapeByte, trimEnd } from "../base/text/characters.ts";

const escapes: Readonly<Record<string, string>> = {
  n: "\n",
  r: "\r",
  t: "\t",
  b: "\b",
  a: "\x07",
};

const escapeNames: Readonly<Record<string, string>> = {
  "\\": "\\\\",
  '"': '\\"',
  "\n": "\\n",
  "\r": "\\r",
  "\t": "\\t",
  "\x07": "\\a",
  "\b": "\\b",
};

/** Removes blanks at both ends. `trim` would also remove bytes that are part of a character, such as 0xA0 in UTF-8. */
export function trimLine(line: string): string {
  return trimEnd(line.replace(/^[ \t\r\n]+/, ""), " \t\r\n");
}

/**
 * Splits a line into arguments. Within `"..."`, `\xHH`, `\n`, `\r`, `\t`, `\b` and `\a` are one byte, and any other
 * `\c` is `c`. Within `'...'`, only `\'` is special. Returns undefined when a quote is not closed, or when no blank
 * follows a closing quote.
 */
export function splitArguments(line: string): string[] | undefined {
  // Most lines have no quotes. The loop below is slow, because it mostly runs in the interpreter.
  if (!/["'\0\v\f]/.test(line)) return line.match(/[^ \t\r\n]+/g) ?? [];
  const words: string[] = [];
  let at = 0;
  for (;;) {
    while (at < line.length && isSpace(line[at]!)) at++;
    if (at >= line.length || line[at] === "\0") return words;
    const word = readWord(line, at);
    if (word === undefined) return undefined;
    words.push(word.text);
    at = word.end;
  }
}

interface Word {
  readonly text: string;
  readonly end: number;
}

function readWord(line: string, start: number): Word | undefined {
  let text = "";
  let at = start;
  while (at < line.length) {
    const char = line[at]!;
    if (char === " " || char === "\n" || char === "\r" || char === "\t" || char === "\0") break;
    if (char !== '"' && char !== "'") {
      text += char;
      at++;
      continue;
    }
    const quoted = char === '"' ? readDouble(line, at + 1) : readSingle(line, at + 1);
    if (quoted === undefined) return undefined;
    const after = line[quoted.end];
    if (after !== undefined && after !== "\0" && !isSpace(after)) return undefined;
    return { text: text + quoted.text, end: quoted.end };
  }
  return { text, end: at };
}

function readDouble(line: string, start: number): Word | undefined {
  let text = "";
  let at = start;
  while (at < line.length) {
    const char = line[at]!;
    if (char === '"') return { text, end: at + 1 };
    if (char !== "\\" || at + 1 >= line.length) {
      text += char;
      at++;
      continue;
    }
    const hex = /^x[0-9a-fA-F]{2}/.exec(line.slice(at + 1, at + 4));
    if (hex !== null) {
      text += String.fromCharCode(Number.parseInt(hex[0].slice(1), 16));
      at += 4;
    } else {
      const escaped = line[at + 1]!;
      text += escapes[escaped] ?? escaped;
      at += 2;
    }
  }
  return undefined;
}

function readSingle(line: string, start: number): Word | undefined {
  let text = "";
  let at = start;
  while (at < line.length) {
    if (line[at] === "'") return { text, end: at + 1 };
    if (line[at] === "\\" && line[at + 1] === "'") at++;
    text += line[at];
    at++;
  }
  return undefined;
}

/** Filled on demand: to compute all would delay each start of the tools by a millisecond. */
const quotedBytes: (string | undefined)[] = new Array(256);

/** Returns what stands for a byte in double quotes. */
export function quotedByte(byte: number): string {
  quotedBytes[byte] ??= quotedCharacter(String.fromCharCode(byte));
  return quotedBytes[byte];
}

function quotedCharacter(char: string): string {
  return escapeNames[char] ?? (char >= " " && char <= "~" ? char : escapeByte(char));
}

/** Returns the text in double quotes, in a form that `splitArguments` converts back. */
export function quote(text: string): string {
  // Runs of all that is not printable ASCII, or that has a meaning in quotes.
  return `"${text.replace(/[^ !#-[\]-~]+/g, escapeRun)}"`;
}

/** Returns the text as one argument of a line: unchanged if `splitArguments` reads it that way, else in quotes. */
export function asArgument(text: string): string {
  return /^$|["'\0 \t-\r]/.test(text) ? quote(text) : text;
}

function escapeRun(run: string): string {
  let escaped = "";
  for (let at = 0; at < run.length; at++) escaped += quotedByte(run.charCodeAt(at) & 0xff);
  return escaped;
}

function isSpace(char: string): boolean {
  return char === " " || (char >= "\t" && char <= "\r");
}
