/** Words by which a node tells tools and other nodes what it can do. */
import type { Reply } from "./reply.ts";

/** In the reply to CLUSTER SYNCSLOTS CAPABILITIES. A source without it replaces the target's libraries. */
export const keepsLibraries = "keeps-libraries";

/** Redis and Valkey answer this too, with or without their module. */
export const jsonQuestion = ["COMMAND", "INFO", "json.set"] as const;

/** Reads the reply to `jsonQuestion`. Returns undefined if the server does not say. */
export function hasJson(reply: Reply | undefined): boolean | undefined {
  const command = reply?.items[0];
  return command && command.type !== "nil";
}

/** Unlike TYPE, SCAN also sees the keys of a slot that the node does not own. */
export function scanForDocuments(cursor: string): string[] {
  return ["SCAN", cursor, "COUNT", "1000", "TYPE", "ReJSON-RL"];
}

export function documentsStayText(slot: number, source: string, target: string): string {
  return (
    `Slot ${slot} has JSON documents on ${source}, which ${target} cannot hold. ` +
    "Upgrade that server, give it a JSON module, or delete the documents. Then try again."
  );
}
