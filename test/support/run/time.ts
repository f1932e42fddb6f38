/**
 * The only ways in which tests may let time pass; `test/tidy-tests.test.ts` checks that. To wait for something, use
 * `until` of `server.ts`. To show that something does not happen, use one of `barriers.ts`.
 */
import type { Prng } from "../../../src/base/prng.ts";

/** The pause between two steps of a loop that polls, retries or makes load. No result may depend on its length. */
export function pace(milliseconds: number): Promise<void> {
  return Bun.sleep(milliseconds);
}

/** Lets at least so much time pass, where time itself is tested: a timeout must be over, or a rate is counted. */
export function elapse(milliseconds: number): Promise<void> {
  return Bun.sleep(milliseconds);
}

/** Waits for the moment of a fault, or for its end. The test must pass at any moment. */
export function randomMoment(random: Prng, millisecondsMax: number): Promise<void> {
  return Bun.sleep(random.below(millisecondsMax));
}

/** Rejects if `promise` takes longer than `timeoutMs`. This ends a test that hangs, so the time must be generous. */
export async function within<T>(promise: Promise<T>, timeoutMs: number, what: string): Promise<T> {
  const late = Promise.withResolvers<never>();
  const fail = (): void => late.reject(new Error(`${what}: nothing in ${timeoutMs} ms`));
  const timer = setTimeout(fail, timeoutMs);
  try {
    return await Promise.race([promise, late.promise]);
  } finally {
    clearTimeout(timer);
  }
}

/** Fails if `action` ends early. A busy machine only makes it longer. */
export async function expectAtLeast(
  milliseconds: number,
  action: () => Promise<unknown>,
): Promise<void> {
  const startedMs = performance.now();
  await action();
  const tookMs = performance.now() - startedMs;
  if (tookMs < milliseconds) throw new Error(`ended after ${tookMs} ms, before ${milliseconds} ms`);
}
