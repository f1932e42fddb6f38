/** The dangerous commands for which the console asks for confirmation, and the warning for each. */
import type { Words } from "../../protocol.ts";

const warnings: readonly (readonly [start: RegExp, text: string])[] = [
  [/^flushall /, "This command deletes all keys of all databases. This cannot be undone."],
  [/^flushdb /, "This command deletes all keys of the database. This cannot be undone."],
  [/^function flush /, "This command deletes all functions. This cannot be undone."],
  [/^shutdown (?!abort )/, "This command stops the server. This page cannot start it again."],
  [
    /^keys /,
    "KEYS reads all keys at once, and other clients wait until it ends. Use SCAN to avoid that.",
  ],
  [
    /^(?:replicaof|slaveof) (?!no )/,
    "This command replaces all data with the data of the other server.",
  ],
  [
    /^cluster (?:reset|flushslots|delslots|delslotsrange) /,
    "This command can leave slots without an owner.",
  ],
  [/^debug (?!help )/, "DEBUG can stop the server, or change its data."],
  [/^sentinel remove /, "The sentinel then no longer monitors this primary."],
];

export function warningOf(command: Words): string | undefined {
  const start = `${command.slice(0, 2).join(" ").toLowerCase()} `;
  return warnings.find(([pattern]) => pattern.test(start))?.[1];
}
