/**
 * Compares and copies function libraries between nodes, so that no command of the cluster manager makes a node lose one
 * of its libraries.
 */

import type { ManagedNode } from "../../../remote/managed-node.ts";
import type { ClusterManager } from "../manager/manager.ts";

/** The code of each library, by name. */
type Libraries = ReadonlyMap<string, string>;

interface Comparison {
  /** The source's libraries whose names the target does not have. */
  readonly missing: Libraries;
  /** The names that both have, with different code. */
  readonly different: readonly string[];
}

/** Returns the error if the node does not show its libraries. A server without functions has none. */
async function librariesOf(
  manager: ClusterManager,
  node: ManagedNode,
): Promise<Libraries | string> {
  const reply = await manager.tryCall(node, "FUNCTION", "LIST", "WITHCODE");
  if (reply === undefined) return "no reply";
  if (reply.type === "error" && !reply.text.includes("unknown command")) return reply.text;
  return new Map(
    reply.items.map(({ items }) => {
      const field = (name: string): string =>
        items[items.findIndex(({ text }, at) => at % 2 === 0 && text === name) + 1]?.text ?? "";
      return [field("library_name"), field("library_code")];
    }),
  );
}

/** Warns and returns undefined if that is not possible. */
async function compare(
  manager: ClusterManager,
  source: ManagedNode,
  target: ManagedNode,
): Promise<Comparison | undefined> {
  const offered = await librariesOf(manager, source);
  const isNone = typeof offered !== "string" && offered.size === 0;
  const own = isNone ? offered : await librariesOf(manager, target);
  if (typeof offered === "string" || typeof own === "string") {
    const nodes = `${source.address} and ${target.address}`;
    const reason = typeof offered === "string" ? offered : own;
    manager.warnOnce(`The function libraries of ${nodes} cannot be compared: ${reason}`);
    return undefined;
  }
  return {
    missing: new Map([...offered].filter(([name]) => !own.has(name))),
    different: [...offered.keys()].filter(
      (name) => own.has(name) && own.get(name) !== offered.get(name),
    ),
  };
}

/** Warns of libraries that have other code on the node that gets the keys. Changes nothing. */
export async function reportLibraries(
  manager: ClusterManager,
  source: ManagedNode,
  target: ManagedNode,
): Promise<Comparison | undefined> {
  const comparison = await compare(manager, source, target);
  for (const name of comparison?.different ?? []) {
    manager.warnOnce(
      `The function library '${name}' differs between ${source.address} and ${target.address}. ` +
        `${target.address} keeps its own version.`,
    );
  }
  return comparison;
}

/**
 * Gives the target the source's libraries that it lacks, and warns of the others that differ. Returns true if it has
 * all of the source's libraries now, with the same code.
 */
export async function copyLibraries(
  manager: ClusterManager,
  source: ManagedNode,
  target: ManagedNode,
): Promise<boolean> {
  const comparison = await reportLibraries(manager, source, target);
  let areSame = comparison?.different.length === 0;
  for (const [name, code] of comparison?.missing ?? []) {
    const reply = await manager.tryCall(target, "FUNCTION", "LOAD", code);
    const what = `function library '${name}' from ${source.address} to ${target.address}`;
    if (reply?.type === "string") manager.log("info", `>>> Copied the ${what}\n`);
    else {
      areSame = false;
      manager.warnOnce(`Cannot copy the ${what}: ${reply?.text ?? "no reply"}`);
    }
  }
  return areSame;
}

/**
 * A replica gets its primary's libraries in place of its own. Prints an error and returns true if that would lose one.
 */
export async function wouldLoseLibraries(
  manager: ClusterManager,
  replica: ManagedNode,
  primary: ManagedNode,
): Promise<boolean> {
  const comparison = await compare(manager, replica, primary);
  const lost = [...(comparison?.missing.keys() ?? []), ...(comparison?.different ?? [])];
  if (lost.length === 0) return false;
  manager.log(
    "error",
    `[ERR] As a replica, node ${replica.address} would lose function libraries that ${primary.address} ` +
      `lacks or has in another version: ${lost.join(", ")}. Load them there, or remove them with FUNCTION DELETE.\n`,
  );
  return true;
}

/** Warns of the libraries of the source that the target lacks, or has with other code. */
export async function reportAllDifferences(
  manager: ClusterManager,
  source: ManagedNode,
  target: ManagedNode,
): Promise<void> {
  for (const name of (await reportLibraries(manager, source, target))?.missing.keys() ?? []) {
    manager.warnOnce(
      `The function library '${name}' of ${source.address} is missing on ${target.address}.`,
    );
  }
}
