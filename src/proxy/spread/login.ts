/** Authenticates a link to another node so that it has exactly the permissions of the client's user. */
import { acceptsPassword, isOpen } from "../../acl/user.ts";
import { peerLogin } from "../../node/access/secret-users.ts";
import type { BareNode } from "../../node/bare-node.ts";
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

/** Returns the commands that log a new link in as this identity. The remote node checks them against its own users. */
export function greetingOf(node: BareNode, identity: Identity): string[][] {
  const { access, configuration } = node;
  const { user: name, password } = identity;
  const user = access.user(name);
  if (user !== undefined && isOpen(user)) return [["AUTH", name, password ?? ""]];
  // While the shared secret is being rotated there are two passwords, and the owner may not accept the one that the
  // client used.
  if (name === "default" && user?.takesParts && access.secretUsers !== undefined)
    return [["AUTH", name, access.secretUsers.clients.password]];
  // A client stays logged in when its password is changed, but the old password cannot authenticate new links.
  const known = [password, name === "default" ? configuration.get("requirepass") : undefined];
  const valid = known.find((each) => typeof each === "string" && acceptsPassword(user, each));
  if (typeof valid === "string") return [["AUTH", name, valid]];
  const own = peerCredentials(node);
  return [...(own === undefined ? [] : [[...own]]), ["REPLCONF", userOption, name]];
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
