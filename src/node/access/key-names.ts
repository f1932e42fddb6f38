import { readsEverythingWith } from "../../acl/compile.ts";
import type { Client } from "../clients/client.ts";
import type { AccessControl } from "./access.ts";

/**
 * Returns whether a report may show key names to this client. Its user must be allowed to run the given command, and to
 * read all keys in all databases.
 */
export function maySeeKeys(
  access: AccessControl,
  client: Client | undefined,
  command: string,
): boolean {
  if (client?.user === undefined) return false;
  const selectors = access.user(client.user)?.selectors ?? [];
  return selectors.some((selector) => readsEverythingWith(selector, command));
}
