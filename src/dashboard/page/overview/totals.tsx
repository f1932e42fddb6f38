/**
 * The overview's totals across all nodes. Replicas duplicate the data and the writes of their primaries, so they count
 * only towards the number of clients.
 */

import type { JSX } from "preact";
import {
  bytesText,
  counted,
  countText,
  microsecondsText,
  percentText,
  roughText,
} from "../../../base/text/format.ts";
import { confirmingOf, isDurable } from "../../../deployment/findings/durable.ts";
import {
  allSlotCount,
  isDown,
  machinesOf,
  ownersOf,
  slotSumOf,
} from "../../../deployment/findings/finding.ts";
import { type FleetNode, keyCountOf, type NodeFacts } from "../../../deployment/fleet.ts";
import { useSurroundings } from "../data/hooks.ts";
import { Figure } from "../parts/parts.tsx";

function sumOf(nodes: readonly FleetNode[], measure: (facts: NodeFacts) => number): number {
  return nodes.reduce((sum, { facts }) => sum + (facts === null ? 0 : measure(facts)), 0);
}

/** Exact while that is short. */
export function amountText(count: number): string {
  return count < 1e6 ? countText(count) : roughText(count);
}

export function Totals(): JSX.Element {
  const { fleet } = useSurroundings();
  const { nodes } = fleet;
  const owners = ownersOf(fleet);
  const durable = confirmingOf(fleet);
  const known = owners.filter(({ facts }) => facts !== null);
  const upCount = nodes.filter((node) => !isDown(node) && node.standing === "up").length;
  const served = fleet.cluster?.isDown ? 0 : slotSumOf(owners.filter((node) => !isDown(node)));
  const memory = sumOf(known, (facts) => facts.memoryBytes);
  const ceiling = sumOf(known, (facts) => facts.ceilingBytes);
  const servers = nodes.filter(({ role }) => role !== "sentinel");
  const ifKnown = (text: string): string => (known.length === 0 ? "–" : text);
  const partly = known.length < owners.length && `on ${known.length} of ${owners.length} primaries`;
  const scope =
    partly || (nodes.length > 1 && `on ${counted(owners.length, "primary", "primaries")}`);
  return (
    <dl class="figures">
      {nodes.length > 1 && (
        <Figure label="Nodes up" value={`${upCount} of ${nodes.length}`}>
          on {counted(machinesOf(nodes).length, "machine")}
        </Figure>
      )}
      {fleet.kind === "cluster" && (
        <Figure label="Slots served" value={countText(served)}>
          {served === allSlotCount
            ? "all of them"
            : `${countText(allSlotCount - served)} are not served`}
        </Figure>
      )}
      {isDurable(fleet) && (
        <Figure
          label="Durable writes wait"
          value={durable?.waitUs ? microsecondsText(durable.waitUs) : "–"}
        >
          {durable
            ? `${durable.currentCount} of ${durable.memberCount} copies are current`
            : "a shard confirms no writes"}
        </Figure>
      )}
      {fleet.kind === "sentinel" && (
        <Figure label="Groups" value={countText(fleet.groups.length)}>
          with {counted(servers.length, "server")}
        </Figure>
      )}
      <Figure
        label="Keys"
        value={ifKnown(amountText(known.reduce((sum, it) => sum + keyCountOf(it), 0)))}
      >
        {scope}
      </Figure>
      <Figure
        label="Commands/s"
        value={ifKnown(amountText(sumOf(known, (it) => it.commandsPerSecond)))}
      >
        {scope}
      </Figure>
      <Figure label="Memory" value={ifKnown(bytesText(memory))}>
        {partly || (ceiling > 0 && `${percentText(memory / ceiling)} of ${bytesText(ceiling)}`)}
      </Figure>
      <Figure label="Connections" value={ifKnown(amountText(sumOf(servers, (it) => it.clients)))}>
        {nodes.length > 1 && `on ${counted(servers.filter(({ facts }) => facts).length, "node")}`}
      </Figure>
    </dl>
  );
}
