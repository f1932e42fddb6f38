/** The commands that Atoll knows, for `help` when the server cannot be reached or is older than COMMAND DOCS (7.0). */
import { encodeReply } from "../../base/redis/reply.ts";
import { commandDocs } from "../../commands/introspect.ts";
import { CommandTable } from "../../commands/table.ts";
import { ReplyReader } from "../../resp/reader.ts";
import type { Reply } from "../../resp/reply.ts";

export function ownCommandDocs(): Reply | undefined {
  return new ReplyReader().read(encodeReply(commandDocs(new CommandTable(), []), 3))[0];
}
