/** `--stat`: prints one line of server statistics per interval. */

import { infoDatabases, infoNumber } from "../../../resp/info-fields.ts";
import type { Conversation } from "../conversation.ts";
import { humanBytes } from "./numbers.ts";
import { callPersistently } from "./reconnecting.ts";

const INTERVAL_MS = 1000;
const LINES_PER_HEAD = 20;
/** Like redis-cli, it counts only the keys of the first databases. */
const DATABASES_MAX = 20;

const head =
  "------- data ------ --------------------- load -------------------- - child -\n" +
  "keys       mem      clients blocked requests            connections          \n";

const childTexts = ["", "SAVE", "AOF", "SAVE+AOF", "LOAD"];

export async function showStatistics(conversation: Conversation): Promise<number> {
  const { options, output } = conversation;
  let lastRequests = 0;
  for (let lines = 0; ; lines++) {
    const { text: info } = await callPersistently(conversation, "INFO");
    const number = (field: string): number => infoNumber(info, field) ?? 0;
    const counted = infoDatabases(info).filter(({ database }) => database < DATABASES_MAX);
    const keys = counted.reduce((sum, each) => sum + each.keys, 0);
    const requests = number("total_commands_processed");
    const added = lastRequests === 0 ? 0 : requests - lastRequests;
    lastRequests = requests;
    const children =
      number("bgsave_in_progress") |
      (number("aof_rewrite_in_progress") << 1) |
      (number("loading") << 2);
    if (lines % LINES_PER_HEAD === 0) output.print(head);
    output.print(
      String(keys).padEnd(11) +
        humanBytes(number("used_memory")).padEnd(8) +
        ` ${String(number("connected_clients")).padEnd(8)}` +
        String(number("blocked_clients")).padEnd(8) +
        `${requests} (+${added})`.padEnd(19) +
        ` ${String(number("total_connections_received")).padEnd(12)}` +
        `${childTexts[children] ?? ""}\n`,
    );
    output.flush();
    await Bun.sleep(options.intervalMs || INTERVAL_MS);
  }
}
