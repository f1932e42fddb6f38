/**
 * Detects characters, such as typographic quotes, that slip into a line of a file or a piped command when it is copied
 * from a web page or typed in a word processor. The warnings never quote the line, because it may contain a password.
 * Lines are UTF-8, with one character per byte.
 */
import { fromByteText } from "../bytes/bytes.ts";
import { cleanText, outsideQuotes } from "./saved-text.ts";

interface Slip {
  readonly pattern: RegExp;
  readonly text: string;
}

const colorCode = "\x1b[";

const characterSlips: readonly Slip[] = [
  {
    pattern: /[\u2018-\u201f\xab\xbb\uff02\uff07]/,
    text: "has typographic quotes, which are read as ordinary characters. Only \" and ' are quotes.",
  },
  {
    pattern: /[\xa0\u2000-\u200a\u202f\u205f\u3000]/,
    text: "has a no-break space or another special space, which does not separate words. Use a plain space.",
  },
  {
    pattern: /[\xad\u200b\u200e\u200f\u2028\u2029\u2060\ufeff]/,
    text: "has an invisible character, which is read as part of a word. Type the line again.",
  },
  {
    pattern: /(?:^|\s)[\u2010-\u2015\u2212]+(?:[a-z@]|\s)|^[a-z-]+[\u2010-\u2015\u2212]/,
    text: "has a typographic dash where a plain - is needed.",
  },
];

/**
 * Returns the end of a sentence about the first misleading character in the text, such as "has a no-break space ...".
 */
export function characterSlip(text: string): string | undefined {
  if (text.includes(colorCode)) return "has terminal color codes. Type the line again.";
  if (!/[\x80-\xff]/.test(text)) return undefined;
  const decoded = fromByteText(text);
  return characterSlips.find(({ pattern }) => pattern.test(decoded))?.text;
}

export const commentSlip =
  "seems to have a comment after the value, where comments are not allowed.";

/**
 * A word that starts with `#`, unless it is the hash of a password; `//` or `;` after a value (`dir //data` is a path);
 * any of them directly after a number, `yes`, `no` or a quote.
 */
const comment =
  /[ \t](?:#(?![0-9a-fA-F]{16})|\/\/(?:\s|$)|(?=\/\/|;|\/\*\s)(?<=\S[ \t]+\S+[ \t]+)|(?:\d+|yes|no|"")(?:#|\/\/|;))/;

/**
 * Does the same as `characterSlip` for a line of a file, and also finds comments after values. What is in straight
 * quotes is taken as meant.
 */
export function typingSlip(line: string): string | undefined {
  if (!/[#;\x80-\xff]|\/[/*]/.test(line) && !line.includes(colorCode)) return undefined;
  const outside = outsideQuotes(line);
  const commentAt = outside.search(comment);
  // The comment's own text may have any characters.
  const inValues = characterSlip(commentAt < 0 ? outside : outside.slice(0, commentAt));
  return inValues ?? (commentAt < 0 ? undefined : commentSlip);
}

/** Returns a warning for each line of a file that has a slip. */
export function slipWarnings(file: string, saved: string): string[] {
  return cleanText(saved)
    .split("\n")
    .flatMap((line, index) => {
      const slip = /^\s*#/.test(line) ? undefined : typingSlip(line);
      return slip === undefined ? [] : [`WARNING: line ${index + 1} of ${file} ${slip}`];
    });
}

/** Returns the reason why a line is refused, followed by the slip that may be its cause. */
export function withSlip(reason: string, line: string): string {
  const slip = typingSlip(line);
  return slip === undefined ? reason : `${reason}. The line ${slip.slice(0, -1)}`;
}
