/** Lets several checks of a release share one checkout: each claims its part, its ports, and what only one may use. */
import type { RunSetting } from "./logged-run.ts";

export interface Claim extends Disposable {
  readonly name: string;
}

const RETRY_MS = 200;

/** Returns undefined if the name is taken. A claim is an abstract socket, so it ends with its process. */
export function claim(name: string, directory: string): Claim | undefined {
  const unix = `\0atoll-release-check-${Bun.hash(`${directory}\0${name}`)}`;
  try {
    const listener = Bun.listen({ unix, socket: { data() {} } });
    return { name, [Symbol.dispose]: () => listener.stop(true) };
  } catch (error) {
    if (error instanceof Error && "code" in error && error.code === "EADDRINUSE") return undefined;
    throw error;
  }
}

/** Waits until one of the names is free, and claims the first such name. */
export async function untilClaimed(
  names: readonly string[],
  { directory, interruption }: Omit<RunSetting, "log">,
): Promise<Claim> {
  for (;;) {
    interruption.throwIfAborted();
    for (const name of names) {
      const claimed = claim(name, directory);
      if (claimed !== undefined) return claimed;
    }
    await Bun.sleep(RETRY_MS);
  }
}
