import { type CommandHelp, helpOfDocs } from "../../commands/help.ts";
import type { Conversation } from "./conversation.ts";

/** Returns the commands by name: those of the connected server, or else those of Atoll. */
export async function loadCommandHelp(conversation: Conversation): Promise<readonly CommandHelp[]> {
  let docs = await conversation.connection?.call("COMMAND", "DOCS").catch(() => undefined);
  if (docs === undefined || docs.type === "error") {
    docs = (await import("./own-commands.ts")).ownCommandDocs();
  }
  return docs === undefined ? [] : helpOfDocs(docs);
}
