/**
 * The notice that names the nodes that do not measure traffic per slot, with a button to turn the measurement on or
 * off.
 */

import type { JSX } from "preact";
import { namesOf } from "../../../deployment/findings/finding.ts";
import type { FleetNode } from "../../../deployment/fleet.ts";
import { useSurroundings } from "../data/hooks.ts";
import { type Inquiry, isSilent } from "../data/inquiry.ts";
import { Switch } from "../parts/switch.tsx";
import { statsCommand, statsDirective, statsOff, statsOn, type Usage } from "./usage.ts";

const texts = {
  on:
    "Each node then counts the bytes and the time of every command for its slot. In a pipeline, " +
    "a command needs about a third more processor time for that, so a node at its limit becomes slower.",
  off: `The nodes stop counting bytes and time for each slot, also for other tools that read ${statsCommand}.`,
};

interface TrafficProps {
  readonly inquiry: Inquiry;
  readonly owners: readonly FleetNode[];
  readonly usage: Usage;
  readonly onChanged: () => void;
}

export function TrafficState({ inquiry, owners, usage, onChanged }: TrafficProps): JSX.Element {
  const having = (code: string | undefined): FleetNode[] =>
    owners.filter((node) => inquiry.obstacle(node, statsCommand)?.code === code);
  const addressesOf = (isOn: boolean): Set<string | undefined> =>
    new Set(usage.slots.filter((use) => use && !use.total !== isOn).map((use) => use?.owner));
  const onAddresses = addressesOf(true);
  const offAddresses = addressesOf(false);
  const off = having(undefined).filter(({ address }) => offAddresses.has(address));
  const isOn = onAddresses.size > 0;
  const unable = having("unknown");
  const denied = having("denied");
  // Replicas are included, so that a failover does not end it.
  const nodes = useSurroundings().fleet.nodes.filter(
    (node) => isSilent(node) || inquiry.obstacle(node, statsCommand) === undefined,
  );
  return (
    <div class="slots-state">
      <p>
        {isOn && "Bytes of requests and replies per second, at the primaries. "}
        {off.length > 0 && (
          <>
            <strong>Traffic is not measured{isOn && ` at ${namesOf(off)}`}</strong>, because{" "}
            <code>{statsDirective}</code> is off.{" "}
          </>
        )}
        {unable.length > 0 &&
          `${namesOf(unable)} cannot measure traffic per slot: that needs Atoll, Redis 8.2 or Valkey 8. `}
        {denied.length > 0 && (
          <>
            This user may not see the traffic of {namesOf(denied)}. That needs the right{" "}
            <code>+cluster|slot-stats</code>.
          </>
        )}
      </p>
      <Switch
        inquiry={inquiry}
        nodes={nodes}
        texts={texts}
        onChanged={onChanged}
        subject="statistics"
        directive={statsDirective}
        state={{ on: isOn, off: off.length > 0 }}
        changes={{ on: statsOn, off: statsOff }}
      />
    </div>
  );
}
