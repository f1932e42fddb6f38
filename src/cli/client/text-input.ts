/**
 * Normalizes the encoding and line endings of standard input, which may come from a file saved as UTF-16 or with a byte
 * order mark. It is the streaming counterpart of `cleanText`.
 */

import { latin1, latin1Text } from "../../base/bytes/bytes.ts";
import { inputHeadBytesMax } from "../../base/limits.ts";
import {
  encodingProblem,
  returnsEndLines,
  utf16Decoder,
  withoutMark,
} from "../../base/text/saved-text.ts";
import { failWith } from "./output.ts";

/** Returns the next bytes, or undefined at the end. */
export type ByteSource = () => Promise<Uint8Array | undefined>;

/**
 * Returns a source with the same text in UTF-8, without a byte order mark, whose lines end with LF or CRLF. The first
 * line decides. If it is ordinary, as that of RESP is, all bytes stay as they are: values may contain any.
 */
export function asPlainText(read: ByteSource): ByteSource {
  let convert: Conversion | undefined;
  let isAtEnd = false;
  return async () => {
    if (isAtEnd) return undefined;
    if (convert === undefined) {
      const head = await readHead(read);
      const problem = encodingProblem(head.text);
      if (problem !== undefined) failWith("Reading from standard input", new Error(problem));
      isAtEnd = head.isAll;
      const first = conversionFor(head.text, head.isAll);
      convert = first.convert;
      return latin1(first.text);
    }
    const bytes = await read();
    isAtEnd = bytes === undefined;
    return convert(bytes);
  };
}

type Conversion = (bytes: Uint8Array | undefined) => Uint8Array | undefined;

/** Reads up to the first line feed. */
async function readHead(read: ByteSource): Promise<{ text: string; isAll: boolean }> {
  let text = "";
  while (text.length < inputHeadBytesMax) {
    const bytes = await read();
    if (bytes === undefined) return { text, isAll: true };
    text += latin1Text(bytes);
    const decoded = utf16Decoder(text)?.(text, false) ?? text;
    if (decoded.includes("\n")) break;
  }
  return { text, isAll: false };
}

/** Returns the converted head, and the conversion of what follows it. */
function conversionFor(head: string, isAll: boolean): { text: string; convert: Conversion } {
  const decode = utf16Decoder(head);
  const text = withoutMark(decode?.(head, isAll) ?? head);
  const hasReturns = !text.includes("\n") && returnsEndLines(text, { hasQuotes: true });
  if (decode === undefined && !hasReturns) return { text, convert: (bytes) => bytes };
  const endLines = (piece: string): string => (hasReturns ? piece.replaceAll("\r", "\n") : piece);
  const convert: Conversion = (bytes) => {
    const piece = bytes === undefined ? "" : latin1Text(bytes);
    return latin1(endLines(decode?.(piece, bytes === undefined) ?? piece));
  };
  return { text: endLines(text), convert };
}
