/** The dangerous commands for which the console asks for confirmation, and the warning for each. */
import type { Words } from "../../protocol.ts";

const warnings: readonly (readonly [start: RegExp, text: string])[] = [
  [/^flushall /, "It deletes all keys of all databases. This cannot be undone."],
  [/^flushdb /, "It deletes all keys of the database. This cannot be undone."],
  [/^function flush /, "It deletes all functions. This cannot be undone."],
  [/^shutdown (?!abort )/, "It stops the server. This page cannot start it again."],
  [/^keys /, "It reads all keys at once, and other clients wait until it ends. SCAN does not."],
  [/^(?:replicaof|slaveof) (?!no )/, "It replaces all data by that of the other server."],
  [/^cluster (?:reset|flushslots|delslots|delslotsrange) /, "It can leave slots without an owner."],
  [/^debug (?!help )/, "DEBUG can stop the server, or change its data."],
  [/^sentinel remove /, "The sentinel then no longer monitors this primary."],
];

export function warningOf(command: Words): string | undefined {
  const start = `${command.slice(0, 2).join(" ").toLowerCase()} `;
  return warnings.find(([pattern]) => pattern.test(start))?.[1];
}
