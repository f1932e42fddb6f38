/** The view of a cluster's slots. Its URL parameters are `by` (colour by keys or by traffic), `slot` and `owner`. */

import type { JSX } from "preact";
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { namesOf } from "../../../deployment/findings/finding.ts";
import type { FleetNode } from "../../../deployment/fleet.ts";
import { type Loaded, useSurroundings } from "../data/hooks.ts";
import { type Inquiry, isSilent } from "../data/inquiry.ts";
import { hrefOf, hrefWith, useRoute } from "../data/route.ts";
import { LeftOut, useInquiry, usePolled } from "../parts/asking.tsx";
import { Card, Choice, MayNot, Notice, ViewTitle, WhenLoaded } from "../parts/parts.tsx";
import { Details, Finder } from "./details.tsx";
import { Marks, Owners, TopSlots } from "./legend.tsx";
import { SlotMap } from "./map.tsx";
import { type Ownership, ownershipOf, slotOf } from "./owners.ts";
import { scaleOf } from "./scale.ts";
import { TrafficState } from "./traffic.tsx";
import {
  countEveryMs,
  everyMsOf,
  lacksRates,
  type Measure,
  nextReadingMs,
  statsCommand,
  statsDirective,
  type Usage,
  UsageReader,
} from "./usage.ts";
import "./slots.css";

/** Browsers ignore an address that changes as often as a held key repeats. */
const settleMs = 150;

const rights = [
  ["CLUSTER", "SLOT-STATS", "SLOTSRANGE", "0", "0"],
  ["CLUSTER", "COUNTKEYSINSLOT", "0"],
  ["CLUSTER", "GETKEYSINSLOT", "0", "1"],
  ["CLUSTER", "KEYSLOT", "key"],
  ["CONFIG", "GET", statsDirective],
  ["CONFIG", "SET", statsDirective, "yes"],
];

export function SlotsView(): JSX.Element {
  const { missingRight } = useSurroundings().fleet;
  const inquiry = useInquiry(rights);
  if (missingRight === null && inquiry.value !== undefined)
    return <Slots inquiry={inquiry.value} />;
  return (
    <>
      <ViewTitle title="Slots" />
      {missingRight === null ? (
        <WhenLoaded loaded={inquiry}>{() => null}</WhenLoaded>
      ) : (
        <div class="card">
          <MayNot see="the slots" command={missingRight} />
        </div>
      )}
    </>
  );
}

function useUsage(inquiry: Inquiry, { owners }: Ownership, showsRates: boolean): Loaded<Usage> {
  const reader = useMemo(() => new UsageReader(inquiry, () => performance.now()), [inquiry]);
  const nodes = owners.map(({ node }) => node);
  const loaded = usePolled(nodes, () => reader.read(nodes), everyMsOf(nodes));
  const slots = loaded.value?.slots;
  useLayoutEffect(() => {
    const nextMs = showsRates && slots !== undefined ? nextReadingMs(slots) : undefined;
    const timer = nextMs === undefined ? undefined : setTimeout(loaded.reload, nextMs);
    return () => clearTimeout(timer);
  }, [slots, showsRates]);
  return loaded;
}

/** The selected slot, which the address follows after a moment. */
function useSelection(
  inAddress: number | undefined,
  addressOf: (slot: number | undefined) => string,
): [number | undefined, (slot: number) => void] {
  const [ahead, setAhead] = useState<number>();
  const address = addressOf(ahead);
  useEffect(() => {
    if (ahead === undefined) return;
    if (ahead === inAddress) return setAhead((now) => (now === ahead ? undefined : now));
    const timer = setTimeout(() => location.replace(address), settleMs);
    return () => clearTimeout(timer);
  }, [ahead, inAddress, address]);
  return [ahead ?? inAddress, setAhead];
}

function paceText(inquiry: Inquiry, owners: readonly FleetNode[], by: Measure): string {
  const everyMs = everyMsOf(owners);
  const usual = `read every ${everyMs / 1000} s`;
  const seldom = owners.filter((node) => !isSilent(node) && inquiry.obstacle(node, statsCommand));
  if (by === "traffic" || seldom.length === 0) return usual;
  return `${usual}; ${namesOf(seldom)} at most every ${countEveryMs / 1000} s`;
}

function Slots({ inquiry }: { inquiry: Inquiry }): JSX.Element {
  const { fleet } = useSurroundings();
  const { query } = useRoute();
  const by = (["keys", "traffic"] as const).find((name) => name === query.get("by"));
  const settled = slotOf(query.get("slot"));
  const [selected, select] = useSelection(settled, (slot) => hrefWith({ slot: slot?.toString() }));
  const panel = useRef<HTMLDivElement>(null);

  const ownership = useMemo(() => ownershipOf(fleet), [fleet]);
  const showsRates = by === "traffic" || settled !== undefined;
  const { value: usage, error, reload } = useUsage(inquiry, ownership, showsRates);
  const scale = useMemo(() => scaleOf(usage?.slots ?? [], by ?? "keys"), [usage, by]);
  const only = ownership.owners.find(({ node }) => node.address === query.get("owner"));
  const picture = { ownership, scale: by && scale, only };
  const showOnly = (owner: string | undefined): void => location.assign(hrefWith({ owner }));
  const colours = (
    <Choice
      label="Colour by"
      value={by ?? "owner"}
      options={[
        ["owner", "Owner"],
        ["keys", "Keys"],
        ["traffic", "Traffic"],
      ]}
      onChange={(name) => location.assign(hrefWith({ by: name === "owner" ? undefined : name }))}
    />
  );
  const tools = (
    <>
      {only && (
        <button type="button" class="quiet" onClick={() => showOnly(undefined)}>
          Show all owners
        </button>
      )}
      {by && (
        <button type="button" class="quiet" onClick={reload}>
          Read now
        </button>
      )}
      {colours}
    </>
  );
  const owners = ownership.owners.map(({ node }) => node);
  return (
    <>
      <ViewTitle
        title="Slots"
        tools={<a href={hrefOf("commands")}>Hot keys and slow commands</a>}
      />
      {error !== undefined && <Notice>{error}</Notice>}
      <LeftOut gaps={usage?.gaps ?? []} />
      <Card
        title="Map"
        note={by && <span class="wide-only">{paceText(inquiry, owners, by)}</span>}
        tools={tools}
      >
        {by === "traffic" && usage && (
          <TrafficState inquiry={inquiry} owners={owners} usage={usage} onChanged={reload} />
        )}
        <div class="slots-layout">
          <div class="padded">
            <SlotMap picture={picture} selected={selected} onSelect={select} />
            <Marks picture={picture} />
          </div>
          <div ref={panel} class="padded slots-panel">
            <Finder inquiry={inquiry} onFound={select} />
            {selected === undefined ? (
              <p class="muted">Select a slot on the map, by a click or with the arrow keys.</p>
            ) : (
              <Details
                inquiry={inquiry}
                ownership={ownership}
                slot={selected}
                isSettled={selected === settled}
                use={usage?.slots[selected]}
                onSelect={select}
              />
            )}
          </div>
        </div>
      </Card>
      <div class="columns slots-tables">
        <Owners picture={picture} onOnly={showOnly} />
        <TopSlots
          ownership={ownership}
          scale={scale}
          selected={selected}
          isWaiting={usage === undefined || (by === "traffic" && lacksRates(usage.slots))}
          onSelect={(slot) => {
            select(slot);
            panel.current?.scrollIntoView({ block: "nearest" });
          }}
        />
      </div>
    </>
  );
}
