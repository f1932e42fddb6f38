/** Encodes commands. A string has one character for each byte, so Unicode text must be passed as `utf8(text)`. */
import { ByteSink } from "../base/bytes/byte-sink.ts";
import { concat, latin1 } from "../base/bytes/bytes.ts";
import type { Text } from "../base/redis/reply.ts";

/** Commands of texts up to this length are joined as a text, which takes a fraction of the calls. */
const joinedLengthMax = 1024;

export function encodeCommand(words: readonly Text[]): Uint8Array {
  const start = `*${words.length}\r\n`;
  let text = start;
  for (const word of words) {
    if (typeof word !== "string" || text.length + word.length > joinedLengthMax)
      return encode(start, words, "");
    text += `$${word.length}\r\n${word}\r\n`;
  }
  return latin1(text);
}

export function encodeCommands(commands: readonly (readonly Text[])[]): Uint8Array {
  const encoded = commands.map(encodeCommand);
  return encoded.length === 1 ? (encoded[0] as Uint8Array) : concat(encoded);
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
