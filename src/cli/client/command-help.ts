/** Loads the command documentation for the interactive mode of `atoll cli`. */
import { type CommandHelp, helpOfDocs } from "../../commands/help.ts";
import type { Conversation } from "./conversation.ts";

/**
 * Returns the help entries of the connected server's commands. Falls back to Atoll's built-in entries if COMMAND DOCS
 * is not available.
 */
export async function loadCommandHelp(conversation: Conversation): Promise<readonly CommandHelp[]> {
  let docs = await conversation.connection?.call("COMMAND", "DOCS").catch(() => undefined);
  if (docs === undefined || docs.type === "error") {
    docs = (await import("./own-commands.ts")).ownCommandDocs();
  }
  return docs === undefined ? [] : helpOfDocs(docs);
}
