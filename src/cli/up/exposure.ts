/** Keeps `atoll up --host` from opening its nodes to the network without a password, unless the user asks for that. */

import { isLoopback } from "../../base/net/ip.ts";
import { type Layout, placesOf } from "./layout.ts";
import { asksForOpenAccess, passwordOf } from "./options.ts";
import { storedPassword } from "./sentinel/files.ts";

/**
 * Returns why these nodes must not start, or undefined. `protected-mode no` in their files does not count as the user's
 * choice, because releases before 0.6.0 wrote that line by themselves.
 */
export function exposureProblem(
  directory: string,
  layout: Layout,
  serverArguments: readonly string[],
): string | undefined {
  const { host, formed } = layout;
  if (isLoopback(host) || asksForOpenAccess(serverArguments)) return undefined;
  // The files of an unfinished start are about to be deleted.
  const stored = formed ? storedPassword(placesOf(directory, layout)) : undefined;
  if (passwordOf(serverArguments) ?? stored) return undefined;
  return (
    `other machines can reach ${host}, so the nodes need a password; add "-- --requirepass PASSWORD". ` +
    'To let everyone there read and change the data, add "-- --protected-mode no" instead'
  );
}
