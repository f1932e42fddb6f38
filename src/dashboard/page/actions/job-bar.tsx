import type { JSX } from "preact";

/** The running or last action, above every view. */
export function JobBar(): JSX.Element | null {
  return null;
}
