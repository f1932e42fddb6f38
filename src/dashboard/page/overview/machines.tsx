/** Shows the nodes grouped by machine. The nodes of a shard share a colour, so that a bad placement is easy to see. */

import type { JSX } from "preact";
import { splitAddress } from "../../../base/net/address.ts";
import { bytesText, counted } from "../../../base/text/format.ts";
import { isDown, machinesOf } from "../../../deployment/findings/finding.ts";
import type { FleetNode } from "../../../deployment/fleet.ts";
import { roleOf } from "../../../deployment/fleet.ts";
import { useSurroundings } from "../data/hooks.ts";
import { hrefOf, hrefWith, useRoute } from "../data/route.ts";
import { shardsOf } from "../data/shards.ts";
import { Mark } from "../parts/nodes.tsx";
import { Card } from "../parts/parts.tsx";

const machinesShownMax = 4;

export function Machines(): JSX.Element {
  const { fleet } = useSurroundings();
  const { query } = useRoute();
  const colours = new Map(
    shardsOf(fleet)
      .flat()
      .map(({ node, colour }) => [node, colour]),
  );
  const all = machinesOf(fleet.nodes);
  const isCut = all.length > machinesShownMax && query.get("machines") !== "all";
  const troubled = machinesOf(fleet.nodes.filter(isDown));
  const hosts = isCut ? [...new Set([...troubled, ...all])].slice(0, machinesShownMax) : all;
  const href = hrefWith({ machines: isCut ? "all" : undefined });
  const tools = (
    <>
      <span class="overview-legend muted" aria-hidden="true">
        {["primary", "replica", "witness", "sentinel"]
          .filter((role) => fleet.nodes.some((node) => roleOf(node) === role))
          .map((role) => (
            <span key={role}>
              <i class={`node-mark ${role}`} /> {role}
            </span>
          ))}
      </span>
      {all.length > machinesShownMax && (
        <a href={href}>{isCut ? `Show all ${all.length}` : "Show fewer"}</a>
      )}
    </>
  );
  return (
    <Card title="Machines" tools={tools}>
      <ul class="overview-machines">
        {hosts.map((host) => {
          const nodes = fleet.nodes.filter((node) => node.host === host);
          const memory = nodes.reduce((sum, { facts }) => sum + (facts?.memoryBytes ?? 0), 0);
          return (
            <li key={host}>
              <p>
                <strong>{host}</strong>
                <span class="muted">
                  {counted(nodes.length, "node")}
                  {memory > 0 && ` · ${bytesText(memory)}`}
                </span>
              </p>
              <div class="overview-chips">
                {nodes.map((node) => (
                  <Chip key={node.address} node={node} colour={colours.get(node)} isShort />
                ))}
              </div>
            </li>
          );
        })}
      </ul>
    </Card>
  );
}

/** `isShort`: the machine is named beside it, so the port is enough. */
export function Chip(props: {
  node: FleetNode;
  colour?: string | undefined;
  isShort?: boolean;
}): JSX.Element {
  const { node } = props;
  const { address } = node;
  const about = `${roleOf(node)}${isDown(node) ? ", down" : ""}`;
  return (
    <a
      class={`overview-chip ${isDown(node) ? "bad" : ""}`}
      href={hrefOf("node", { address })}
      title={`${address}: ${about}`}
    >
      <Mark node={node} colour={props.colour} />
      {props.isShort ? splitAddress(address).port : node.label}
      <span class="unseen"> {about}</span>
    </a>
  );
}
