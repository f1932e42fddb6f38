/**
 * The components that show a node the same way in every view: a link with its name, its colour mark, its state badge,
 * and a node selector.
 */
import type { JSX } from "preact";
import { type FleetNode, nodeAt, roleOf } from "../../../deployment/fleet.ts";
import { useSurroundings } from "../data/hooks.ts";
import { hrefOf } from "../data/route.ts";
import { stateOf } from "../data/shards.ts";
import { Badge, type Option, Select } from "./parts.tsx";

/** A node that has left the fleet is only named. */
export function NodeLink({ address }: { address: string }): JSX.Element {
  const node = nodeAt(useSurroundings().fleet, address);
  if (node === undefined) return <span class="node-name">{address}</span>;
  return (
    <a class="node-name" href={hrefOf("node", { address })} title={address}>
      {node.label}
    </a>
  );
}

/** Its shape tells the role, and its colour the shard. */
export function Mark(props: { node: FleetNode; colour: string | undefined }): JSX.Element {
  const { node, colour } = props;
  return <i class={`node-mark ${roleOf(node)}`} style={{ color: colour && `var(${colour})` }} />;
}

export function StateBadge({ node }: { node: FleetNode }): JSX.Element {
  const [tone, state] = stateOf(node);
  return <Badge tone={tone}>{state}</Badge>;
}

/** The browser's own list: it scrolls, finds what is typed, and suits a phone. `others` come before the nodes. */
export function NodeSelect(props: {
  label: string;
  value: string;
  nodes: readonly FleetNode[];
  others?: readonly Option[];
  onChange: (value: string) => void;
}): JSX.Element {
  const { nodes, others = [], ...rest } = props;
  const optionOf = (node: FleetNode): Option => {
    const [tone, state] = stateOf(node);
    const trouble = tone === "good" ? "" : `, ${state.toLowerCase()}`;
    return [node.address, `${node.label} · ${roleOf(node)}${trouble}`];
  };
  return <Select {...rest} options={[...others, ...nodes.map(optionOf)]} />;
}
