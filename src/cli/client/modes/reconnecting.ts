/**
 * Sends a command, and reconnects if the connection is lost. The client modes that run until the user stops them use it
 * to survive a server restart.
 */

import type { Reply } from "../../../resp/reply.ts";
import type { Conversation } from "../conversation.ts";
import { refuse } from "../output.ts";

const RETRY_MS = 1000;
const CLEAR_LINE = "\r\x1b[0K";

export async function callPersistently(
  conversation: Conversation,
  ...args: string[]
): Promise<Reply> {
  const { output } = conversation;
  for (let tries = 0; ;) {
    const reply = await conversation.connection?.call(...args).catch(() => undefined);
    if (reply !== undefined) {
      if (tries > 0) output.printVerbatim(CLEAR_LINE);
      if (reply.type !== "error") return reply;
      refuse(output, `ERROR: ${reply.text}`);
    }
    tries++;
    output.printVerbatim(`${CLEAR_LINE}Reconnecting... ${tries}\r`);
    output.flush();
    await conversation.connect(true);
    await Bun.sleep(RETRY_MS);
  }
}
