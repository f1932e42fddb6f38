/** Authenticates a link to another node so that it has exactly the permissions of the client's user. */
import { acceptsPassword, isOpen } from "../../acl/user.ts";
import { peerLogin } from "../../node/access/secret-users.ts";
import type { BareNode } from "../../node/bare-node.ts";
import type { Login } from "../../node/clients/plain-client.ts";
import { peerCredentials } from "../../node/migration/peer.ts";
import { userOption } from "../vouching.ts";

export interface Identity {
  readonly user: string;
  /**
   * The password that the client sent. Null if the user needs none, and undefined after a login by certificate or
   * token.
   */
  readonly password: string | null | undefined;
}

/**
 * Returns what another node needs to log this identity in, which it checks against its own users. Without a password,
 * this node must vouch for the user.
 */
export function credentialsOf({ access, configuration }: BareNode, identity: Identity): Login {
  const { user: name, password } = identity;
  const user = access.user(name);
  if (user !== undefined && isOpen(user)) return { user: name, password: password ?? "" };
  // While the shared secret is being rotated there are two passwords, and the owner may not accept the one that the
  // client used.
  if (name === "default" && user?.takesParts && access.secretUsers !== undefined)
    return { user: name, password: access.secretUsers.clients.password };
  // A client stays logged in when its password is changed, but the old password cannot authenticate new links.
  const known = [password, name === "default" ? configuration.get("requirepass") : undefined];
  const valid = known.find((each) => typeof each === "string" && acceptsPassword(user, each));
  return { user: name, password: valid ?? undefined };
}

/** Returns the commands that log a new socket in as this identity. */
export function greetingOf(node: BareNode, identity: Identity): string[][] {
  const { user, password } = credentialsOf(node, identity);
  if (password !== undefined) return [["AUTH", user, password]];
  const own = peerCredentials(node);
  return [...(own === undefined ? [] : [[...own]]), ["REPLCONF", userOption, user]];
}

/** Like `greetingOf`, but for an existing connection, which may currently be logged in as any user. */
export function reloginOf(node: BareNode, identity: Identity): string[][] {
  const commands = greetingOf(node, identity);
  return commands[0]?.[0] === "AUTH" ? commands : [["AUTH", "default", ""], ...commands];
}

/** Returns true if this node would not accept the login again. */
export function isOutdated({ access }: BareNode, { user: name, password }: Identity): boolean {
  const user = access.user(name);
  if (user === undefined || !user.isEnabled) return true;
  return password !== undefined && !acceptsPassword(user, password ?? "");
}

/**
 * Returns the identity with which this node logs in to its peers. It is used only for internal queries whose replies no
 * client sees.
 */
export function nodeIdentity(node: BareNode): Identity {
  const { user, password } = peerLogin(node);
  return { user: user || "default", password };
}
