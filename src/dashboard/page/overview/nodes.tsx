/** The overview's table of nodes, which lists each primary with its replicas beneath it. */

import type { JSX } from "preact";
import { bytesText, counted, countText } from "../../../base/text/format.ts";
import { memoryPartHigh, memoryPartOf } from "../../../deployment/findings/conditions.ts";
import type { Finding } from "../../../deployment/findings/finding.ts";
import {
  keyCountOf,
  type NodeFacts,
  nodeAt,
  rangesText,
  roleOf,
  slotCountOf,
} from "../../../deployment/fleet.ts";
import { NodeActions } from "../actions/buttons.tsx";
import { useSurroundings } from "../data/hooks.ts";
import { hrefWith, useRoute } from "../data/route.ts";
import { type Row, shardsOf } from "../data/shards.ts";
import { Mark, NodeLink, StateBadge } from "../parts/nodes.tsx";
import { Badge, Card, Choice, Empty, Meter, Table } from "../parts/parts.tsx";
import { Chip } from "./machines.tsx";
import { amountText } from "./totals.tsx";

/** With more nodes, the list can be narrowed to those that have a finding. */
export const nodesAtAGlanceMax = 12;

export function Nodes({ findings }: { findings: readonly Finding[] }): JSX.Element {
  const { fleet } = useSurroundings();
  const { query } = useRoute();
  const isNarrow = query.get("nodes") === "troubled";
  const troubled = new Set(findings.flatMap((it) => (it.severity === "remark" ? [] : it.nodes)));
  const shards = shardsOf(fleet).filter(
    (rows) => !isNarrow || rows.some(({ node }) => troubled.has(node.address)),
  );
  const choose = (value: string): void => {
    const nodes = value === "all" ? undefined : value;
    location.hash = hrefWith({ nodes });
  };
  const options = [
    ["all", "All"],
    ["troubled", `Need attention (${troubled.size})`],
  ] as const;
  const tools = (isNarrow || fleet.nodes.length > nodesAtAGlanceMax) && (
    <Choice
      label="Nodes to show"
      value={isNarrow ? "troubled" : "all"}
      options={options}
      onChange={choose}
    />
  );
  return (
    <Card title="Nodes" tools={tools}>
      {shards.length > 0 ? (
        <Shards label="Nodes" shards={shards} />
      ) : (
        <Empty title="No node needs attention." />
      )}
    </Card>
  );
}

export function Groups(): JSX.Element {
  const { fleet } = useSurroundings();
  const shards = shardsOf(fleet);
  if (fleet.groups.length === 0) {
    return (
      <Card title="Groups">
        <Empty title="There are no groups.">
          Name a primary with <code>SENTINEL MONITOR name host port quorum</code>.
        </Empty>
      </Card>
    );
  }
  const cards = fleet.groups.map(({ name, primary, quorum, sentinels, ...group }) => (
    <Card
      key={name}
      title={name}
      note={`Quorum ${quorum} · ${group.reachableSentinelCount} of ${counted(sentinels.length, "sentinel")} reachable`}
      tools={group.isFailingOver && <Badge tone="warning">Failing over</Badge>}
    >
      <Shards label={name} shards={shards.filter(([row]) => row?.node.address === primary)} />
      <div class="overview-chips overview-sentinels">
        <span class="muted">Sentinels</span>
        {sentinels
          .flatMap((it) => nodeAt(fleet, it) ?? [])
          .map((node) => (
            <Chip key={node.address} node={node} />
          ))}
      </div>
    </Card>
  ));
  return <>{cards}</>;
}

function Shards(props: { label: string; shards: readonly (readonly Row[])[] }): JSX.Element {
  const { kind, nodes } = useSurroundings().fleet;
  const columns = {
    // Elsewhere the label has the machine in it.
    hasMachine: nodes.some(({ label, address, role }) => role !== "sentinel" && label !== address),
    hasSlots: kind === "cluster",
    hasLag: nodes.some(({ role }) => role === "replica"),
  };
  return (
    <div class="overview-nodes">
      <Table label={props.label}>
        <thead>
          <tr>
            <th>Node</th>
            <th>State</th>
            {columns.hasMachine && <th class="overview-extra">Machine</th>}
            {columns.hasSlots && <th class="number wide-only">Slots</th>}
            <th class="number wide-only">Keys</th>
            <th class="overview-memory">Memory</th>
            <th class="number overview-extra">Commands/s</th>
            {columns.hasLag && <th class="number wide-only">Lag</th>}
            <th class="overview-version overview-extra">Version</th>
            <th class="wide-only">
              <span class="unseen">Actions</span>
            </th>
          </tr>
        </thead>
        {props.shards.map((rows) => (
          <tbody key={rows[0]?.node.address}>
            {rows.map((row) => (
              <NodeRow key={row.node.address} {...row} {...columns} />
            ))}
          </tbody>
        ))}
      </Table>
    </div>
  );
}

function NodeRow(props: Row & Record<"hasMachine" | "hasSlots" | "hasLag", boolean>): JSX.Element {
  const { node, depth } = props;
  const { facts } = node;
  const lagBytes = facts?.link?.lagBytes ?? null;
  return (
    <tr class={depth > 0 ? "overview-replica" : undefined}>
      <th scope="row">
        <div class="overview-node" style={{ "--depth": Math.min(depth, 4) }}>
          <Mark node={node} colour={props.colour} />
          <NodeLink address={node.address} />
          <span class="muted">{roleOf(node)}</span>
        </div>
      </th>
      <td title={node.problem?.text}>
        <StateBadge node={node} />
      </td>
      {props.hasMachine && <td class="overview-extra">{node.host || "–"}</td>}
      {props.hasSlots && (
        <td class="number wide-only" title={rangesText(node, 8)}>
          {node.role === "primary" && !node.isWitness && countText(slotCountOf(node))}
        </td>
      )}
      <td class="number wide-only">{facts ? amountText(keyCountOf(node)) : "–"}</td>
      <td class="overview-memory">{facts ? <Memory facts={facts} /> : "–"}</td>
      <td class="number overview-extra">{facts ? amountText(facts.commandsPerSecond) : "–"}</td>
      {props.hasLag && (
        <td class="number wide-only">
          {node.role === "replica" && (lagBytes === null ? "–" : bytesText(lagBytes))}
        </td>
      )}
      <td class="overview-version overview-extra">
        {facts ? `${facts.product} ${facts.version}` : "–"}
      </td>
      <td class="overview-actions number wide-only">
        <NodeActions node={node} isInRow />
      </td>
    </tr>
  );
}

function Memory({ facts }: { facts: NodeFacts }): JSX.Element {
  const part = memoryPartOf(facts);
  return (
    <div>
      <span>
        {bytesText(facts.memoryBytes)}
        {part > 0 && <span class="muted overview-extra"> of {bytesText(facts.ceilingBytes)}</span>}
      </span>
      {part > 0 && (
        <Meter part={part} tone={part >= memoryPartHigh && !facts.evicts ? "warning" : "accent"} />
      )}
    </div>
  );
}
