/** Gives `atoll cli` its command-line arguments as raw bytes. */
import { toByteText } from "../../base/bytes/bytes.ts";
import { rawCommandLine } from "../../io/process/command-line.ts";

/**
 * Returns `words`, the last arguments of this process, as Latin-1. The runtime decodes arguments as UTF-8 and so
 * damages other bytes; the system still has them.
 */
export function byteArguments(words: readonly string[]): string[] {
  const isDamaged = (word: string): boolean => word.includes("\ufffd");
  const own = words.some(isDamaged) ? rawCommandLine() : "";
  const all = own.split("\0").slice(0, -1);
  return words.map((word, index) => {
    const original = isDamaged(word) ? all.at(index - words.length) : undefined;
    return original ?? toByteText(word);
  });
}
