/**
 * Decides when this node trusts another node's claim about a client's user. That is needed because a client that logged
 * in with a certificate or a token has no password to forward.
 */
import { latin1 } from "../base/bytes/bytes.ts";
import type { BareNode } from "../node/bare-node.ts";
import type { Client } from "../node/clients/client.ts";

/** `REPLCONF atoll-user <name>` logs the connection in as the named user, without a password. */
export const userOption = "atoll-user";

const setUser = ["ACL", "SETUSER", "default"].map(latin1);

/**
 * Returns true if the client may act as any user without that user's password. This requires permission to run ACL
 * SETUSER, because a user who can already change all users gains no privileges from it.
 */
export function mayVouch({ access, commands }: BareNode, { user }: Client): boolean {
  const row = commands.lookupLine(setUser);
  if (row === undefined || user === undefined || !access.user(user)?.isEnabled) return false;
  return access.dryRun(user, row, setUser, 0) === undefined;
}
