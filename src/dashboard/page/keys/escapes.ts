/** Converts bytes to editable text with backslash escapes, and back to exactly the same bytes. */
import { fromTyped, shown, unicodeOf } from "../data/text.ts";

const letters: Readonly<Record<string, string>> = { n: "\n", r: "\r", t: "\t", "\\": "\\" };

/** Returns `\xff` for what is not visible text, and `\\` for a backslash. With `hasLines`, LF stays as it is. */
export function escapedText(bytes: string, hasLines = false): string {
  const lines = hasLines ? bytes.split("\n") : [bytes];
  return lines.map((line) => shown(line.replaceAll("\\", "\\\\"), Infinity)).join("\n");
}

function byteOf(code: string): string | undefined {
  return code.length === 3
    ? String.fromCharCode(Number.parseInt(code.slice(1), 16))
    : letters[code];
}

const anyEscape = /\\(x[\da-fA-F]{2}|.?)/gs;

/** Returns undefined if a backslash begins no escape. */
export function unescaped(text: string): string | undefined {
  let isValid = true;
  const bytes = fromTyped(text).replace(anyEscape, (_, code: string) => {
    const byte = byteOf(code);
    isValid &&= byte !== undefined;
    return byte ?? "";
  });
  return isValid ? bytes : undefined;
}

/** Returns undefined if a field of a form would change or hide some of the bytes, as it does with CR. */
export function plainText(bytes: string, hasLines: boolean): string | undefined {
  const text = unicodeOf(bytes);
  const hidden = hasLines ? /[^\P{Cc}\n\t]|\ufeff/u : /[\p{Cc}\ufeff]/u;
  return text === undefined || hidden.test(text) ? undefined : text;
}

export interface Pattern {
  /** For MATCH. */
  readonly glob: string;
  /** The only name that matches, if there are no wildcards. */
  readonly exact: string | undefined;
  /** Names to look up directly. Who pastes `a[1]` or `a\b` means that name, although the pattern does not match it. */
  readonly names: readonly string[];
}

/** Takes a pattern of SCAN, in which bytes can also be written as the page shows them. An empty one matches all. */
export function patternOf(typed: string): Pattern {
  const bytes = fromTyped(typed || "*");
  const glob = bytes.replace(anyEscape, (all, code: string) => {
    const byte = byteOf(code);
    return byte === undefined ? all : `\\${byte}`;
  });
  const hasWildcards = /[*?[]/.test(glob.replace(/\\./gs, ""));
  const exact = hasWildcards ? undefined : glob.replace(/\\(.)/gs, "$1");
  const names = new Set(exact === undefined ? [] : [exact]);
  if (/[[\\]/.test(bytes)) names.add(bytes);
  return { glob, exact, names: [...names] };
}
