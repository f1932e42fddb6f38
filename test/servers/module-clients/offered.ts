/** Keeps the tests of a client complete when a new version offers more calls. */
import { expect } from "bun:test";

export function expectAllTried(module: object, tried: readonly string[]): void {
  const offered = new Set<string>();
  // Names in capitals are the same functions.
  for (const name in module) if (/^[a-z]/.test(name)) offered.add(name);
  expect(new Set(tried)).toEqual(offered);
}
