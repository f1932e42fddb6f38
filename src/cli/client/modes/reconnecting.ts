/** Calls of the modes that run until the user ends them: they survive a restart of the server. */

import type { Reply } from "../../../resp/reply.ts";
import { refuse } from "../output.ts";
import type { Session } from "../session.ts";

const RETRY_MS = 1000;
const CLEAR_LINE = "\r\x1b[0K";

export async function callPersistently(session: Session, ...args: string[]): Promise<Reply> {
  const { output } = session;
  for (let tries = 0; ; ) {
    const reply = await session.connection?.call(...args).catch(() => undefined);
    if (reply !== undefined) {
      if (tries > 0) output.printVerbatim(CLEAR_LINE);
      if (reply.type !== "error") return reply;
      refuse(output, `ERROR: ${reply.text}`);
    }
    tries++;
    output.printVerbatim(`${CLEAR_LINE}Reconnecting... ${tries}\r`);
    output.flush();
    await session.connect(true);
    await Bun.sleep(RETRY_MS);
  }
}
