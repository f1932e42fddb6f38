/** Bytes from users as a part of a text with lines: INFO, and the pages of the HTTP port. */
import { latin1, utf8Text } from "./bytes.ts";

/** The forms of RFC 3629 with several bytes, without the controls U+0080 to U+009F and the line ends U+2028 and U+2029. */
const wideCharacters = [
  "\xc2[\xa0-\xbf]",
  "[\xc3-\xdf][\x80-\xbf]",
  "\xe0[\xa0-\xbf][\x80-\xbf]",
  "(?!\xe2\x80[\xa8\xa9])[\xe1-\xec\xee\xef][\x80-\xbf]{2}",
  "\xed[\x80-\x9f][\x80-\xbf]",
  "\xf0[\x90-\xbf][\x80-\xbf]{2}",
  "[\xf1-\xf3][\x80-\xbf]{3}",
  "\xf4[\x80-\x8f][\x80-\xbf]{2}",
];
const notPlain = /[^ -~]/;
const wideOrOther = new RegExp(`(${wideCharacters.join("|")})|[^ -~]`, "g");

/** Replaces each byte of a control character, and each that is not valid UTF-8, by `_`. Both texts are Latin-1. */
export function printable(bytes: string): string {
  if (!notPlain.test(bytes)) return bytes;
  return bytes.replace(wideOrOther, (_, wide?: string) => wide ?? "_");
}

/** Does the same and decodes the result, for functions of the runtime that encode their text in UTF-8. */
export function printableUnicode(bytes: string): string {
  return notPlain.test(bytes) ? utf8Text(latin1(printable(bytes))) : bytes;
}
