/**
 * Determines the ACL user under which local clients of the plain socket and the plain ports are logged in
 * automatically, without a password.
 */
import { splitAddress } from "../../base/net/address.ts";
import { isLoopback } from "../../base/net/ip.ts";
import type { Configuration } from "../../config/configuration.ts";
import { localUserDirectives } from "../../config/local-access.ts";
import type { ClientLink } from "../clients/client.ts";
import type { Login } from "../clients/plain-client.ts";
import type { AccessControl } from "./access.ts";

interface LocalUserParts {
  readonly configuration: Configuration;
  readonly access: Pick<AccessControl, "user">;
}

/**
 * Returns the login of a new client, if it gets one. Call it only for a connection that this node has accepted itself:
 * the addresses of a forwarded client are those on another machine.
 */
export function localLogin(
  { configuration, access }: LocalUserParts,
  { unixSocket, remoteAddress, localAddress }: ClientLink,
): Login | undefined {
  const user = configuration.get(
    unixSocket ? "cluster-plain-socket-user" : "cluster-plain-loopback-user",
  );
  if (user === "" || !access.user(user)?.isEnabled) return undefined;
  const isLocal =
    unixSocket || [remoteAddress, localAddress].every((end) => isLoopback(splitAddress(end).host));
  return isLocal ? { user } : undefined;
}

/** Returns the configured users that are missing or disabled. */
export function unusableLocalUsers({ configuration, access }: LocalUserParts): string[] {
  const names = new Set(localUserDirectives.map((name) => configuration.get(name)));
  return [...names].filter((name) => name !== "" && !access.user(name)?.isEnabled);
}
