/**
 * Validates the directives for the plain port's Unix socket and for logging local clients in without a password. The
 * server and the options of `atoll up` share these rules.
 */
import { isLoopback, normalIp } from "../base/net/ip.ts";
import { nodesUser } from "../secret/derived.ts";
import type { Configuration } from "./configuration.ts";
import { defaultText } from "./directives.ts";

export const localUserDirectives = [
  "cluster-plain-socket-user",
  "cluster-plain-loopback-user",
] as const;

export const localAccessDirectives = [
  "cluster-plain-socket",
  "cluster-plain-socket-permissions",
  "cluster-plain-socket-group",
  ...localUserDirectives,
] as const;

export type LocalAccessDirective = (typeof localAccessDirectives)[number];

function hasPlainPort(configuration: Configuration): boolean {
  return configuration.get("cluster-plain-port") + configuration.get("cluster-plain-tls-port") > 0;
}

/** Returns true if the server has a plain port or a plain socket. */
export function takesPlainClients(configuration: Configuration): boolean {
  return hasPlainPort(configuration) || configuration.get("cluster-plain-socket") !== "";
}

/** Returns a clause that says why local clients can never be logged in under this name. */
export function localUserProblem(name: string): string | undefined {
  if (name === nodesUser) return `cannot be ${nodesUser}, which is reserved for the nodes`;
  return [...name].some((character) => character <= " ")
    ? "must be the name of one user, without spaces or control characters"
    : undefined;
}

/** Returns why these directives are invalid, or why one of them could have no effect. */
export function localAccessProblem(configuration: Configuration): string | undefined {
  for (const name of localUserDirectives) {
    const problem = localUserProblem(configuration.get(name));
    if (problem !== undefined) return `${name} ${problem}.`;
  }
  const idle = localAccessDirectives.find(
    (name) =>
      name.startsWith("cluster-plain-socket-") && configuration.text(name) !== defaultText(name),
  );
  if (idle !== undefined && configuration.get("cluster-plain-socket") === "")
    return `${idle} needs cluster-plain-socket.`;
  if (configuration.get("cluster-plain-loopback-user") === "") return undefined;
  if (!hasPlainPort(configuration))
    return "cluster-plain-loopback-user needs cluster-plain-port or cluster-plain-tls-port.";
  return configuration.get("bind").some(includesLoopback)
    ? undefined
    : "cluster-plain-loopback-user needs a loopback address, such as 127.0.0.1, in bind.";
}

function includesLoopback(entry: string): boolean {
  const host = entry.replace(/^-/, "");
  const address = normalIp(host) ?? host;
  return isLoopback(address) || ["*", "::*", "0.0.0.0", "::", "localhost"].includes(address);
}
