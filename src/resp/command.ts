/** Encodes commands. A string has one character for each byte, so Unicode text must be passed as `utf8(text)`. */
import { ByteSink } from "../base/byte-sink.ts";
import type { Text } from "../base/reply.ts";

export function encodeCommand(words: readonly Text[]): Uint8Array {
  return encode(`*${words.length}\r\n`, words, "");
}

/** Returns the pieces of a command with one large argument, whose `parts` are not copied. */
export function encodeAround(
  before: readonly Text[],
  parts: readonly Uint8Array[],
  after: readonly Text[],
): Uint8Array[] {
  const length = parts.reduce((sum, part) => sum + part.length, 0);
  const head = encode(`*${before.length + 1 + after.length}\r\n`, before, `$${length}\r\n`);
  return [head, ...parts, encode("\r\n", after, "")];
}

function encode(start: string, words: readonly Text[], end: string): Uint8Array {
  const sink = new ByteSink();
  sink.append(start);
  for (const word of words) {
    sink.append("$");
    sink.append(String(word.length));
    sink.append("\r\n");
    sink.append(word);
    sink.append("\r\n");
  }
  sink.append(end);
  return sink.bytes();
}
