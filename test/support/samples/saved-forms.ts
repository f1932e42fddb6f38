/** A clean text in the forms in which editors and shells save it. Texts have one character per byte. */

const mark = "\xef\xbb\xbf";
const crlf = (text: string): string => text.replaceAll("\n", "\r\n");
const cr = (text: string): string => text.replaceAll("\n", "\r");

/** Returns the UTF-8 bytes of a text. */
export const bytesOf = (text: string): string => Buffer.from(text).toString("latin1");

export function utf16(text: string, order: "le" | "be" = "le"): string {
  const bytes = Buffer.from(Buffer.from(text, "latin1").toString(), "utf16le");
  return (order === "le" ? bytes : bytes.swap16()).toString("latin1");
}

export const savedForms: readonly (readonly [name: string, save: (text: string) => string])[] = [
  ["a byte order mark", (text) => mark + text],
  ["a byte order mark in each line", (text) => text.replace(/^(?=.)/gm, mark)],
  ["CRLF", crlf],
  ["CRLF, converted twice", (text) => crlf(crlf(text))],
  ["CR", cr],
  ["CR and a byte order mark", (text) => mark + cr(text)],
  ["CR without a last line end", (text) => cr(text).slice(0, -1)],
  ["no last line end", (text) => text.slice(0, -1)],
  ["blank lines", (text) => `\n${text.replaceAll("\n", "\n \n")}`],
  ["tabs", (text) => text.replaceAll(" ", "\t")],
  ["columns", (text) => text.replaceAll(" ", "  ").replace(/^(?=.)/gm, "  ")],
  ["UTF-16LE", (text) => utf16(mark + crlf(text))],
  ["UTF-16BE", (text) => utf16(mark + text, "be")],
  ["UTF-16LE with CR", (text) => utf16(mark + cr(text))],
];

/** These forms are refused, with an error that matches `unmarkedCause`. */
export const unmarkedForms: typeof savedForms = [
  ["UTF-16LE without a mark", (text) => utf16(`\n${text}`)],
  ["UTF-16BE without a mark", (text) => utf16(crlf(text), "be")],
];

export const unmarkedCause = /UTF-16 without a byte order mark.*Save .* as UTF-8/;
