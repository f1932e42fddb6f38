/** The directives that follow from a box's options, and decide how clients get into one of its nodes. */
import { toByteText } from "../base/bytes/bytes.ts";
import { type DirectiveName, defaultText } from "../config/directives.ts";
import { fieldsOf, type Reply } from "../resp/reply.ts";
import type { BoxOptions } from "./options.ts";

/** An undefined value stands for the directive's default. */
export type AccessDirectives = { readonly [Name in DirectiveName]?: string | undefined };

function startOnlyDirectives(options: BoxOptions, port: number): AccessDirectives {
  // The first node is the only one that a box always has, so it serves the socket and the Sentinel port.
  const first = port === options.port ? options : undefined;
  const socket = first?.plainSocket;
  return {
    "cluster-sentinel-port": first?.sentinelPort?.toString(),
    "cluster-sentinel-name": first?.sentinelName,
    "cluster-plain-socket": socket?.path,
    "cluster-plain-socket-permissions": socket?.permissions.toString(8),
    "cluster-plain-socket-group": socket?.group,
    "cluster-plain-socket-user": socket?.user,
    "cluster-plain-loopback-user": options.loopbackUser,
  };
}

/** Returns the arguments for the node on this port. They are never stored, so they end with the box's options. */
export function accessArguments(options: BoxOptions, port: number): string[] {
  return Object.entries(startOnlyDirectives(options, port)).flatMap(([name, value]) =>
    value === undefined ? [] : [`--${name}`, value],
  );
}

/** Returns what a node that an earlier process of the box has started must have, if it is to keep running. */
export function accessDirectives(
  options: BoxOptions,
  port: number,
  isEncrypted: boolean,
): AccessDirectives {
  const { plainPort, requiresTls } = options;
  return {
    ...startOnlyDirectives(options, port),
    // Without these two options, a value that the operator has given with CONFIG SET may stay.
    ...(plainPort !== undefined && { "cluster-plain-port": `${plainPort + port - options.port}` }),
    ...(requiresTls && isEncrypted && { "cluster-require-tls": "yes" }),
  };
}

/** Returns the directives in which a running node differs. `reply` is its reply to CONFIG GET. */
export function outdatedDirectives(wanted: AccessDirectives, reply: Reply): string[] {
  const values = fieldsOf(reply);
  return (Object.keys(wanted) as DirectiveName[]).filter((name) => {
    // A node of an earlier release does not have the directive.
    const actual = values.get(name)?.text ?? defaultText(name);
    return actual !== toByteText(wanted[name] ?? defaultText(name));
  });
}
