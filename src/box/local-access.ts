/** How a box passes its plain socket and its local logins on to its nodes. */
import { fromByteText, toByteText } from "../base/bytes.ts";
import { defaultText } from "../config/directives.ts";
import { type LocalAccessDirective, localAccessDirectives } from "../config/local-access.ts";
import { socketFileProblem, socketUseProblem } from "../io/net/socket-file.ts";
import type { BoxOptions, PlainSocket } from "./options.ts";

/** Only the first node serves the socket, but each node has a plain port. */
function directivesOf(
  options: BoxOptions,
  port: number,
): Record<LocalAccessDirective, string | undefined> {
  const socket = port === options.port ? options.plainSocket : undefined;
  return {
    "cluster-plain-socket": socket?.path,
    "cluster-plain-socket-permissions": socket?.permissions.toString(8),
    "cluster-plain-socket-group": socket?.group,
    "cluster-plain-socket-user": socket?.user,
    "cluster-plain-loopback-user": options.loopbackUser,
  };
}

/** Returns the arguments for the node on this port. They are never stored, so they end with the box's options. */
export function localAccessArguments(options: BoxOptions, port: number): string[] {
  return Object.entries(directivesOf(options, port)).flatMap(([name, value]) =>
    value === undefined ? [] : [`--${name}`, value],
  );
}

/** Returns the directives in which a running node differs from the options. `reply` has its names and values from CONFIG GET. */
export function outdatedDirectives(
  options: BoxOptions,
  port: number,
  reply: readonly string[],
): string[] {
  const wanted = directivesOf(options, port);
  return localAccessDirectives.filter((name) => {
    const at = reply.findIndex((word, index) => index % 2 === 0 && word === name);
    // A node of an earlier release does not have the directive.
    const actual = at < 0 ? defaultText(name) : reply[at + 1];
    return actual !== toByteText(wanted[name] ?? defaultText(name));
  });
}

/** Returns why the first node could not create the socket. That node may be serving it now. */
export function plainSocketProblem(socket: PlainSocket | undefined): string | undefined {
  if (socket === undefined) return undefined;
  const { path, permissions, group = "" } = socket;
  return refusal(
    path,
    socketFileProblem({ path: toByteText(path), permissions, group: toByteText(group) }),
  );
}

/** Returns why a node that is about to start cannot have this path. */
export function takenSocketProblem(path: string | undefined): string | undefined {
  return path && refusal(path, socketUseProblem(toByteText(path)));
}

function refusal(path: string, problem: string | undefined): string | undefined {
  return problem && `cannot use --plain-socket ${path}: ${fromByteText(problem)}`;
}
