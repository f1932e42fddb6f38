/** Parses and formats the value of `notify-keyspace-events`, in which each letter selects a class of notifications. */

/** In the order in which CONFIG GET shows them. */
const knownLetters = "g$lshzxetdanocKEmSTIV";
const allClasses = "g$lshzxetd";
/** Events about overwritten keys, changed types and fields of hashes (Redis 8), which Atoll does not send. */
export const unsentClasses = "ocSTIV";

/**
 * Parses a value of `notify-keyspace-events`. Returns its letters once each, with `A` replaced by the classes it
 * includes, or undefined when a letter is unknown. Letters: K keyspace channel, E keyevent channel, g generic, $
 * string, l list, s set, h hash, z sorted set, x expired, e evicted, t stream, m key miss, d module, a array, n new
 * key.
 */
export function parseEventClasses(text: string): string | undefined {
  const chosen = text.replaceAll("A", allClasses);
  if (![...chosen].every((letter) => knownLetters.includes(letter))) return undefined;
  return [...knownLetters].filter((letter) => chosen.includes(letter)).join("");
}

/** Returns the letters with `A` in place of its classes, if all of them are on. */
export function shortEventClasses(letters: string): string {
  return letters.startsWith(allClasses) ? `A${letters.slice(allClasses.length)}` : letters;
}

/** Returns the letters as CONFIG GET shows them. Beside `A`, Redis omits the other classes of values. */
export function formatEventClasses(letters: string): string {
  return shortEventClasses(letters).replace(/^A[anoc]*/, "A");
}
