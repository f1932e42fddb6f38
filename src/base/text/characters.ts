/**
 * String helpers that do not depend on the server's runtime, so that the dashboard can also use them in the browser.
 */

export function escapeByte(byte: string, prefix = "\\x"): string {
  return prefix + byte.charCodeAt(0).toString(16).padStart(2, "0");
}

/** Removes these characters from the end. A regular expression would take quadratic time for runs inside the text. */
export function trimEnd(text: string, characters: string): string {
  let end = text.length;
  while (end > 0 && characters.includes(text[end - 1] as string)) end--;
  return text.slice(0, end);
}
