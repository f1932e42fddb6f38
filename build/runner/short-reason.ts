const HEAD_LINES = 45;
const TAIL_LINES = 15;

/**
 * Shortens the output of a failed test. It keeps the start of the error, which gives the cause, and the end, which
 * gives the stack and the test's name. The logs in between are dropped.
 */
export function shortReason(lines: readonly string[]): string {
  const errorAt = lines.findIndex((line) => /^\w*error:/i.test(line));
  const left = lines.length - errorAt - HEAD_LINES - TAIL_LINES;
  if (errorAt < 0 || left <= 0) return lines.slice(-HEAD_LINES - TAIL_LINES).join("\n");
  const head = lines.slice(errorAt, errorAt + HEAD_LINES);
  return [...head, `[lines left out: ${left}]`, ...lines.slice(-TAIL_LINES)].join("\n");
}
