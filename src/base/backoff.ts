/**
 * Returns the pause before the next attempt: `pauseMs`, doubled once or `doublings` times, but at most `pauseMsMax`.
 */
export function backOff(pauseMs: number, pauseMsMax: number, doublings = 1): number {
  return Math.min(pauseMs * 2 ** doublings, pauseMsMax);
}
