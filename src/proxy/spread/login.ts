/** Authenticates a link to another node so that it has exactly the permissions of the client's user. */
import { acceptsPassword, isOpen } from "../../acl/user.ts";
import { peerLogin } from "../../node/access/secret-users.ts";
import type { BareNode } from "../../node/bare-node.ts";
import { peerCredentials } from "../../node/migration/peer.ts";
import { userOption } from "../vouching.ts";

export interface Identity {
  readonly user: string;
  /** What the client has sent. Null: the user needs no password. Undefined: a certificate or a token. */
  readonly password: string | null | undefined;
}

/** Returns the commands that log in. The owner checks them against its own users. */
export function greetingOf(node: BareNode, identity: Identity): string[][] {
  const { access, configuration } = node;
  const { user: name, password } = identity;
  const user = access.user(name);
  if (user !== undefined && isOpen(user)) return [["AUTH", name, password ?? ""]];
  // While the secret is changed, the owner may accept only the other one of the two passwords.
  if (name === "default" && user?.takesParts && access.secretUsers !== undefined)
    return [["AUTH", name, access.secretUsers.clients.password]];
  // A client stays logged in when its password is changed, but that password opens no more links.
  const known = [password, name === "default" ? configuration.get("requirepass") : undefined];
  const valid = known.find((each) => typeof each === "string" && acceptsPassword(user, each));
  if (typeof valid === "string") return [["AUTH", name, valid]];
  const own = peerCredentials(node);
  return [...(own === undefined ? [] : [[...own]]), ["REPLCONF", userOption, name]];
}

/** Does the same for a connection that may be logged in as any user. */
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

/** Returns the node's own user. It asks only what no client gets to see. */
export function nodeIdentity(node: BareNode): Identity {
  const { user, password } = peerLogin(node);
  return { user: user || "default", password };
}
