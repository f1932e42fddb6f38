/**
 * Recognizes commands such as INFO whose reply is multi-line text, which our clients print without quotes or escapes.
 */

/** The first words of such commands. With a number, the command must have exactly that many words. */
const plainTextCommands: readonly (readonly [words: string, count?: number])[] = [
  ["info"],
  ["lolwut"],
  ["debug htstats"],
  ["debug htstats-key"],
  ["debug client-eviction"],
  ["memory malloc-stats"],
  ["memory doctor"],
  ["cluster nodes", 2],
  ["cluster info", 2],
  ["client list"],
  ["client info"],
  ["latency graph", 3],
  ["latency doctor", 2],
  ["proxy info"],
];

export function isPlainText(args: readonly string[]): boolean {
  const start = args.slice(0, 2).join(" ").toLowerCase();
  return plainTextCommands.some(
    ([words, count]) =>
      (start === words || start.startsWith(`${words} `)) &&
      (count === undefined || args.length === count),
  );
}
