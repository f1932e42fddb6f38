/** Reads and changes a configuration directive on all nodes that support it. */

import type { FleetNode } from "../../../deployment/fleet.ts";
import { fieldsOf } from "../../../resp/reply.ts";
import { type Gap, gapsText, type Inquiry, isGap, type Request } from "./inquiry.ts";

/** The values by name, for each node that has answered. */
export type Settings = ReadonlyMap<string, ReadonlyMap<string, string>>;

export async function readSettings(
  inquiry: Inquiry,
  nodes: readonly FleetNode[],
  names: readonly string[],
): Promise<Settings> {
  // Redis 6 takes only one name at a time.
  const commands = names.map((name) => ["CONFIG", "GET", name]);
  const outcomes = await inquiry.ask(nodes.map((node) => [node, commands]));
  const settings = new Map<string, Map<string, string>>();
  outcomes.forEach((outcome, at) => {
    if (isGap(outcome)) return;
    const pairs = outcome.flatMap((reply) => [...fieldsOf(reply)]);
    settings.set(nodes[at]!.address, new Map(pairs.map(([name, { text }]) => [name, text])));
  });
  return settings;
}

/** Returns the values to try at a node, in order; none if the node shall stay as it is. */
export type Change = (node: FleetNode, old: string) => readonly string[];

/** Changes all nodes that it can, and then throws if there are others. */
export async function changeSetting(
  inquiry: Inquiry,
  nodes: readonly FleetNode[],
  name: string,
  change: Change,
): Promise<void> {
  const gaps = new Map<FleetNode, Gap>();
  const olds = await inquiry.ask(nodes.map((node) => [node, [["CONFIG", "GET", name]]]));
  let open = nodes.flatMap((node, at) => {
    const outcome = olds[at]!;
    if (isGap(outcome)) gaps.set(node, outcome);
    const old = isGap(outcome) ? undefined : outcome[0]?.items[1]?.text;
    return old === undefined ? [] : [{ node, values: [...change(node, old)] }];
  });
  for (;;) {
    open = open.filter(({ values }) => values.length > 0);
    if (open.length === 0) break;
    const outcomes = await inquiry.ask(
      open.map(({ node, values }): Request => [node, [["CONFIG", "SET", name, values.shift()!]]]),
    );
    open = open.filter(({ node }, at) => {
      const outcome = outcomes[at]!;
      if (isGap(outcome)) gaps.set(node, outcome);
      else gaps.delete(node);
      return isGap(outcome);
    });
  }
  if (gaps.size > 0)
    throw new Error(`The setting could not be changed on every node. ${gapsText([...gaps])}`);
}
