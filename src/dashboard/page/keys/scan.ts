/**
 * Runs one step of SCAN, HSCAN, SSCAN or ZSCAN, and skips names that would exceed the dashboard's limit on reply size.
 */
import type { Reply } from "../../../resp/reply.ts";
import type { Words } from "../../protocol.ts";
import { isTooLong } from "./store.ts";

export interface Step {
  readonly cursor: string;
  readonly words: readonly string[];
  /** The COUNT that has worked. */
  readonly count: number;
  /** True if the step has passed names without getting them. */
  readonly hasSkipped: boolean;
}

/** `ask` sends the command with the given options. */
export async function scanStep(
  ask: (options: Words) => Promise<Reply>,
  glob: string,
  count: number,
): Promise<Step> {
  try {
    const [cursor, list] = (await ask(["MATCH", glob, "COUNT", `${count}`])).items;
    const words = list!.items.map(({ text }) => text);
    return { cursor: cursor!.text, words, count, hasSkipped: false };
  } catch (error) {
    if (!isTooLong(error) || glob === "") throw error;
    if (count > 1) return scanStep(ask, glob, Math.ceil(count / 8));
    // Only the empty name matches the empty pattern, so the reply is hardly more than the next cursor.
    return { ...(await scanStep(ask, "", 1)), hasSkipped: true };
  }
}
