/**
 * Escapes control characters when the tools write to a terminal. Keys, values and error messages come from other users,
 * and their control characters could hide lines, set the window title or overwrite the clipboard. Output to files and
 * pipes is left unchanged.
 */

import { fromByteText, latin1, toByteText } from "../base/bytes/bytes.ts";
import { escapeByte } from "../base/text/characters.ts";
import { logText, printable } from "../base/text/printable.ts";
import { isTerminal } from "./environment.ts";

/** What a terminal only shows: tabs, line ends, letters of Latin-1, and the separators and directions of Unicode. */
const harmless = /^(?:[\t\n\xa0-\uffff]|\xe2..)$/;

/** Takes and returns one character per byte. With the prefix `\u00`, JSON stays JSON. */
export function visible(bytes: string, prefix = "\\x"): string {
  return printable(bytes, (found, at) =>
    harmless.test(found) || bytes.startsWith("\r\n", at)
      ? found
      : escapeByte(found.slice(-1), prefix),
  );
}

/** Writes to standard output (1) or standard error (2). `bytes` has one character per byte. */
export function writeBytes(file: 1 | 2, bytes: string): void {
  const stream = file === 1 ? process.stdout : process.stderr;
  stream.write(latin1(isTerminal(file) ? visible(bytes) : bytes));
}

export function writeText(file: 1 | 2, text: string): void {
  writeBytes(file, toByteText(text));
}

/** For text that becomes a part of output with controls of our own. */
export function visibleText(text: string): string {
  return fromByteText(visible(toByteText(text)));
}

/** Names and errors come from servers. They must not steer a terminal, or add a line to a report. */
export function oneLine(text: string): string {
  return fromByteText(logText(toByteText(text)));
}
