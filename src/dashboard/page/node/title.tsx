/** The heading of the node view: the node's name and role, and a selector for switching to another node. */

import { Fragment, type JSX } from "preact";
import { durationText } from "../../../base/text/duration.ts";
import { bytesText, counted } from "../../../base/text/format.ts";
import { type FleetNode, replicasOf, roleOf, slotCountOf } from "../../../deployment/fleet.ts";
import { NodeActions } from "../actions/buttons.tsx";
import { useSurroundings } from "../data/hooks.ts";
import { hrefWith } from "../data/route.ts";
import { shardsOf } from "../data/shards.ts";
import { Mark, NodeLink, NodeSelect, StateBadge } from "../parts/nodes.tsx";
import { ViewTitle } from "../parts/parts.tsx";

export function NodeTitle({ node }: { node: FleetNode }): JSX.Element {
  const { fleet } = useSurroundings();
  const { facts, primary } = node;
  const colour = shardsOf(fleet)
    .flat()
    .find((row) => row.node === node)?.colour;
  const replicas = replicasOf(fleet, node);
  const lagBytes = facts?.link?.lagBytes;
  const parts = [
    facts && `${facts.product} ${facts.version}`,
    facts && `up for ${durationText(facts.uptimeSeconds)}`,
    node.slots.length > 0 && counted(slotCountOf(node), "slot"),
    primary !== null && (
      <>
        replica of <NodeLink address={primary} />
        {lagBytes ? `, ${bytesText(lagBytes)} behind` : ""}
      </>
    ),
    replicas.length > 0 && (
      <>
        {replicas.length === 1 ? "replica" : "replicas"}
        {replicas.map(({ address }, at) => (
          <Fragment key={address}>
            {at === 0 ? " " : ", "}
            <NodeLink address={address} />
          </Fragment>
        ))}
      </>
    ),
    node.isSelf && "serves this page",
  ];
  return (
    <div class="node-title">
      <ViewTitle
        title={node.address}
        note={
          <>
            <Mark node={node} colour={colour} /> {roleOf(node)} <StateBadge node={node} />
          </>
        }
        tools={
          <>
            <NodeActions key={node.address} node={node} />
            {fleet.nodes.length > 1 && <Picker address={node.address} />}
          </>
        }
      />
      <ul class="node-facts muted">{parts.map((part, at) => part && <li key={at}>{part}</li>)}</ul>
    </div>
  );
}

export function Picker({ address }: { address: string }): JSX.Element {
  return (
    <NodeSelect
      label="Node"
      value={address}
      nodes={useSurroundings().fleet.nodes}
      onChange={(chosen) => location.assign(hrefWith({ address: chosen }))}
    />
  );
}
