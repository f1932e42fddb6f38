/** Helpers with which tools and nodes find out which features and module data types another server supports. */
import type { BuiltInModule } from "../base/redis/built-in-modules.ts";
import type { Reply } from "./reply.ts";

/**
 * The reply to CLUSTER SYNCSLOTS CAPABILITIES. Without it, the `atoll cluster` of release 0.5.0 assumes that an atomic
 * migration would replace the target's function libraries.
 */
export const keepsLibraries = "keeps-libraries";

/** Redis and Valkey answer this too, with or without their module. */
export function moduleQuestion({ command }: BuiltInModule): string[] {
  return ["COMMAND", "INFO", command];
}

/** Reads the reply to `moduleQuestion`. Returns undefined if the server does not say. */
export function hasModule(reply: Reply | undefined): boolean | undefined {
  const command = reply?.items[0];
  return command && command.type !== "nil";
}

/** Unlike TYPE, SCAN also sees the keys of a slot that the node does not own. */
export function scanForValues({ typeName }: BuiltInModule, cursor: string): string[] {
  return ["SCAN", cursor, "COUNT", "1000", "TYPE", typeName];
}

/** A slot with values of a module that its target lacks. */
export interface RefusedSlot {
  readonly slot: number;
  readonly module: BuiltInModule;
}

export function slotStaysText(
  { slot, module }: RefusedSlot,
  source: string,
  target: string,
): string {
  return (
    `Slot ${slot} has ${module.values} on ${source}, which ${target} cannot hold. ` +
    `Upgrade that server, give it a ${module.title} module, or delete these keys. Then try again.`
  );
}
