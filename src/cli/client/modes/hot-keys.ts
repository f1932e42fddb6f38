/** `--hotkeys`: finds the keys with the highest access counters. The server must have an LFU policy. */
import { quote } from "../../../config/quoting.ts";
import type { Reply } from "../../../resp/reply.ts";
import type { Conversation } from "../conversation.ts";
import { refuse } from "../output.ts";
import { callAll, countKeys } from "./big-keys.ts";
import { percentage } from "./numbers.ts";
import { PROGRESS_EVERY, untilInterrupted, visitKeys } from "./scan.ts";

interface HotKey {
  readonly key: string;
  readonly counter: number;
}

const SHOWN_MAX = 16;

export async function findHotKeys(conversation: Conversation): Promise<number> {
  const { options, output } = conversation;
  const stop = untilInterrupted();
  const total = await countKeys(conversation);
  output.print(
    "\n# Scanning the entire keyspace to find hot keys as well as\n" +
      "# average sizes per key type.  You can use -i 0.1 to sleep 0.1 sec\n" +
      "# per 100 SCAN commands (not usually needed).\n\n",
  );
  /** From the hottest to the coolest. */
  const hottest: HotKey[] = [];
  let sampled = 0;
  let progress = "";
  for await (const keys of visitKeys(conversation, total, stop)) {
    progress = percentage(sampled, total);
    const replies = await callAll(
      conversation,
      keys.map((key) => ["OBJECT", "FREQ", key]),
    );
    for (const [index, reply] of replies.entries()) {
      sampled++;
      if (sampled % PROGRESS_EVERY === 0) {
        output.print(`[${progress}] Sampled ${sampled} keys so far\n`);
      }
      const found = {
        key: quote(keys[index]!),
        counter: counterOf(conversation, reply, keys[index]!),
      };
      if (!insert(hottest, found, options.topCount ?? SHOWN_MAX)) continue;
      output.print(
        `[${progress}] Hot key '${found.key}' found so far with counter ${found.counter}\n`,
      );
    }
  }
  output.print(
    `\n-------- summary -------\n\n${stop.isRequested ? `[${progress}] ` : ""}` +
      `Sampled ${sampled} keys in the keyspace!\n`,
  );
  for (const { key, counter } of hottest) {
    output.print(`hot key found with counter: ${counter}\tkeyname: ${key}\n`);
  }
  return 0;
}

function counterOf({ output }: Conversation, { type, text }: Reply, key: string): number {
  if (type === "integer") return Number(text);
  if (type === "error") refuse(output, `Error: ${text}`);
  output.printError(`Warning: OBJECT freq on '${quote(key)}' failed (may have been deleted)\n`);
  return 0;
}

/** Returns false if the key is not among the hottest. Of equal ones, the first stays. */
function insert(hottest: HotKey[], found: HotKey, countMax: number): boolean {
  const hotterCount = hottest.filter(({ counter }) => counter >= found.counter).length;
  if (found.counter === 0 || hotterCount >= countMax) return false;
  hottest.splice(hotterCount, 0, found);
  hottest.length = Math.min(hottest.length, countMax);
  return true;
}
