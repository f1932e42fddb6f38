/** The load of `stress.ts`. */

/** Spins for as long as its parent lives, so that even a killed runner leaves no load behind. */
const SPIN = 'while kill -0 "$PPID"; do :; done';

/**
 * Starts busy processes. Each has its own session, and so gets as large a share as a node: see
 * `test/support/run/sessions.ts`.
 */
export function occupyCores(count: number): AsyncDisposable & { readonly pids: readonly number[] } {
  const children = Array.from({ length: count }, () =>
    Bun.spawn(["sh", "-c", SPIN], { detached: true, stdio: ["ignore", "ignore", "ignore"] }),
  );
  return {
    pids: children.map(({ pid }) => pid),
    async [Symbol.asyncDispose](): Promise<void> {
      for (const child of children) child.kill("SIGKILL");
      await Promise.all(children.map(({ exited }) => exited));
    },
  };
}
