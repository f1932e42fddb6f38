/**
 * Keys, values and error texts come from other users. A terminal would obey their control characters: hide lines, set its
 * title, fill the clipboard. So the tools show these as escapes there. Files and pipes get the bytes as they are.
 */
import { isatty } from "node:tty";
import { latin1, latin1Text, utf8 } from "../base/bytes.ts";

/**
 * Line ends and characters of UTF-8 come first, so that their bytes are not taken for controls. The group has the controls
 * of ASCII without the tab, and those from 0x80 on, in UTF-8 and as single bytes.
 */
const pieces =
  // biome-ignore lint/suspicious/noControlCharactersInRegex: it finds exactly these
  /\r?\n|[\xc3-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|(\xc2[\x80-\x9f]|[\x00-\x08\x0b-\x1f\x7f-\x9f])/g;

/** Takes and returns one character per byte. With the prefix `\u00`, JSON stays JSON. */
export function visible(bytes: string, prefix = "\\x"): string {
  return bytes.replace(pieces, (piece, control: string | undefined) => {
    if (control === undefined) return piece;
    const code = control.charCodeAt(control.length - 1);
    return prefix + code.toString(16).padStart(2, "0");
  });
}

/** Writes to standard output (1) or standard error (2). `bytes` has one character per byte. */
export function writeBytes(file: 1 | 2, bytes: string): void {
  const stream = file === 1 ? process.stdout : process.stderr;
  stream.write(latin1(isatty(file) ? visible(bytes) : bytes));
}

export function writeText(file: 1 | 2, text: string): void {
  writeBytes(file, latin1Text(utf8(text)));
}

/** For text that becomes a part of output with controls of our own. */
export function visibleText(text: string): string {
  return Buffer.from(visible(latin1Text(utf8(text))), "latin1").toString();
}
