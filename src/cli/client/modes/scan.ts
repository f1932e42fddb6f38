/** `--scan`: lists keys. Also the SCAN loop of the other modes that look at all keys. */
import { quote } from "../../../config/quoting.ts";
import type { Conversation } from "../conversation.ts";
import { refuse } from "../output.ts";

/** With the default of SCAN, most of the time would be spent waiting for replies. */
const KEYS_PER_SCAN = "500";
/** Up to this many keys the default is fast enough, and its small steps show the progress. */
const FEW_KEYS = 10_000;
const STEPS_PER_PAUSE = 100;
/** The modes print a line after so many keys. */
export const PROGRESS_EVERY = 1_000_000;

interface Interruption {
  readonly isRequested: boolean;
}

/**
 * Yields the keys of each SCAN reply, until the end or until Ctrl-C. `options.scanCursor` is where the next keys begin.
 */
async function* scanKeys(
  conversation: Conversation,
  keyCount = Number.POSITIVE_INFINITY,
): AsyncGenerator<readonly string[]> {
  const { connection, options, output } = conversation;
  const { pattern, keyType, intervalMs } = options;
  // Who asks for pauses wants small steps.
  const hasSmallSteps = intervalMs > 0 || keyCount <= FEW_KEYS;
  const scanCount = options.scanCount ?? (hasSmallSteps ? undefined : KEYS_PER_SCAN);
  const filters = [
    ...(pattern === undefined ? [] : ["MATCH", pattern]),
    ...(scanCount === undefined ? [] : ["COUNT", scanCount]),
    ...(keyType === undefined ? [] : ["TYPE", keyType]),
  ];
  do {
    const reply = await connection
      ?.call("SCAN", options.scanCursor, ...filters)
      .catch(() => undefined);
    if (reply === undefined || reply.type === "error") {
      refuse(output, reply === undefined ? "\nI/O error" : `SCAN error: ${reply.text}`);
    }
    options.scanCursor = reply.items[0]?.text ?? "0";
    yield reply.items[1]?.items.map(({ text }) => text) ?? [];
  } while (options.scanCursor !== "0");
}

/** The same for the modes that end with a summary: they pause only after many steps, and stop at Ctrl-C. */
export async function* visitKeys(
  conversation: Conversation,
  keyCount: number,
  stop: Interruption,
): AsyncGenerator<readonly string[]> {
  const { options, output } = conversation;
  let steps = 0;
  for await (const keys of scanKeys(conversation, keyCount)) {
    yield keys;
    output.flush();
    if (options.intervalMs > 0 && ++steps % STEPS_PER_PAUSE === 0)
      await Bun.sleep(options.intervalMs);
    if (stop.isRequested) return;
  }
}

export async function listKeys(conversation: Conversation): Promise<number> {
  const { options, output } = conversation;
  const stop = untilInterrupted();
  for await (const keys of scanKeys(conversation)) {
    const shown = options.format === "standard" ? keys.map(quote) : keys;
    output.printReply(shown.map((key) => `${key}\n`).join(""), options.format);
    if (stop.isRequested) break;
    if (options.intervalMs > 0) {
      output.flush();
      await Bun.sleep(options.intervalMs);
    }
  }
  return 0;
}

/**
 * The first Ctrl-C does not end the program but sets `isRequested`, so that a summary can follow. The second one ends
 * it, because the server may not answer.
 */
export function untilInterrupted(): Interruption {
  const stop = { isRequested: false };
  process.once("SIGINT", () => {
    stop.isRequested = true;
  });
  return stop;
}
