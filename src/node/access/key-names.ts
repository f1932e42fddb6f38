import { readsEverythingWith } from "../../acl/compile.ts";
import type { Client } from "../clients/client.ts";
import type { AccessControl } from "./access.ts";

/** A report shows the names of keys only to a user who may run this command, and may read all keys of all databases. */
export function maySeeKeys(
  access: AccessControl,
  client: Client | undefined,
  command: string,
): boolean {
  if (client?.user === undefined) return false;
  const selectors = access.user(client.user)?.selectors ?? [];
  return selectors.some((selector) => readsEverythingWith(selector, command));
}
