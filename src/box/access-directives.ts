/**
 * Translates a box's options into the directives that control how clients reach a node and log in. The box uses them to
 * start its nodes, and to check nodes that are already running.
 */
import { toByteText } from "../base/bytes/bytes.ts";
import { type DirectiveName, defaultText } from "../config/directives.ts";
import { fieldsOf, type Reply } from "../resp/reply.ts";
import { boxRows } from "./option-table.ts";
import type { BoxOptions } from "./options.ts";

/** An undefined value stands for the directive's default. */
export type AccessDirectives = { readonly [Name in DirectiveName]?: string | undefined };

/** A flag that is not given leaves the directive at its default. */
export function directiveText(value: unknown): string | undefined {
  if (typeof value === "boolean") return value ? "yes" : undefined;
  return value?.toString();
}

function startOnlyDirectives(options: BoxOptions, port: number): AccessDirectives {
  const entries = boxRows.flatMap(([, { directive, valueIn }]) => {
    if (directive?.passedTo === undefined) return [];
    const applies = directive.passedTo === "all-nodes" || port === options.port;
    return [[directive.name, applies ? directiveText(valueIn(options)) : undefined]];
  });
  return Object.fromEntries(entries);
}

/**
 * Returns the access directives as command-line arguments for the node on this port. They are never written to a file,
 * so they stop applying once the box is started without the corresponding options.
 */
export function accessArguments(options: BoxOptions, port: number): string[] {
  return Object.entries(startOnlyDirectives(options, port)).flatMap(([name, value]) =>
    value === undefined ? [] : [`--${name}`, value],
  );
}

/**
 * Returns the access directives that a node must have to match the box's current options. A node that was started by an
 * earlier box process may keep running only if it matches.
 */
export function accessDirectives(options: BoxOptions, port: number): AccessDirectives {
  const { plainPort, requiresTls } = options;
  return {
    ...startOnlyDirectives(options, port),
    // The next two directives are checked only if the box has the corresponding option. Otherwise the node may keep a
    // value that the operator has set with CONFIG SET.
    ...(plainPort !== undefined && { "cluster-plain-port": `${plainPort + port - options.port}` }),
    ...(requiresTls && { "cluster-require-tls": "yes" }),
  };
}

/**
 * Returns the names of the directives whose value on a running node differs from `wanted`. `reply` is the node's reply
 * to CONFIG GET.
 */
export function outdatedDirectives(wanted: AccessDirectives, reply: Reply): string[] {
  const values = fieldsOf(reply);
  return (Object.keys(wanted) as DirectiveName[]).filter(
    (name) => values.get(name)?.text !== toByteText(wanted[name] ?? defaultText(name)),
  );
}
