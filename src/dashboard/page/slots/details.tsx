/** The panel beside the slot map. It finds the slot of a key, and shows the details of the selected slot. */

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { messageOf } from "../../../base/attempt.ts";
import { microsecondsText } from "../../../base/text/format.ts";
import { allSlotCount } from "../../../deployment/findings/finding.ts";
import type { FleetNode } from "../../../deployment/fleet.ts";
import type { Reply } from "../../../resp/reply.ts";
import type { Words } from "../../protocol.ts";
import { useLoaded, useSurroundings } from "../data/hooks.ts";
import { gapsText, type Inquiry, isGap, isSilent } from "../data/inquiry.ts";
import { fromTyped } from "../data/text.ts";
import { KeyLink } from "../parts/key-link.tsx";
import { NodeLink } from "../parts/nodes.tsx";
import { OwnerName } from "./legend.tsx";
import type { Ownership } from "./owners.ts";
import { measureText } from "./scale.ts";
import type { SlotUse } from "./usage.ts";

const sampleKeysMax = 6;

async function askOne(inquiry: Inquiry, node: FleetNode, words: Words): Promise<Reply> {
  const [outcome = []] = await inquiry.ask([[node, [words]]]);
  if (isGap(outcome)) throw new Error(gapsText([[node, outcome]]));
  return outcome[0]!;
}

export function Finder(props: { inquiry: Inquiry; onFound: (slot: number) => void }) {
  const self = useSurroundings().fleet.nodes.find(({ isSelf }) => isSelf);
  const [key, setKey] = useState("");
  const [error, setError] = useState<string>();
  if (self === undefined || props.inquiry.obstacle(self, "CLUSTER KEYSLOT")) return null;
  const submit = (event: Event): void => {
    event.preventDefault();
    setError(undefined);
    askOne(props.inquiry, self, ["CLUSTER", "KEYSLOT", fromTyped(key)]).then(
      ({ text }) => props.onFound(Number(text)),
      (reason) => setError(messageOf(reason)),
    );
  };
  return (
    <form class="slots-finder" onSubmit={submit}>
      <input
        aria-label="Find the slot of a key"
        placeholder="Find the slot of a key"
        autocapitalize="off"
        autocomplete="off"
        spellcheck={false}
        value={key}
        onInput={(event) => setKey(event.currentTarget.value)}
      />
      <button type="submit">Find</button>
      {error !== undefined && <p role="alert">{error}</p>}
    </form>
  );
}

interface DetailsProps {
  readonly inquiry: Inquiry | undefined;
  readonly ownership: Ownership;
  readonly slot: number;
  /** False while the selection moves, so that no keys are loaded on the way. */
  readonly isSettled: boolean;
  readonly use: SlotUse | undefined;
  readonly onSelect: (slot: number) => void;
}

export function Details(props: DetailsProps): JSX.Element {
  const { inquiry, ownership, slot, use } = props;
  const owner = ownership.bySlot[slot];
  const target = ownership.moves.get(slot);
  const rate = use?.rate;
  const step = (by: number, name: string, sign: string): JSX.Element => (
    <button
      type="button"
      aria-label={name}
      onClick={() => props.onSelect((slot + by + allSlotCount) % allSlotCount)}
    >
      {sign}
    </button>
  );
  const facts = [
    ["Owner", <OwnerName key="owner" owner={owner} />],
    ["Moving to", target !== undefined && <NodeLink address={target} />],
    ["Keys", measureText("keys", use?.keys)],
    ["Traffic", !rate && (use?.total ? "measuring…" : "not measured")],
    ["Requests", rate && measureText("traffic", rate.bytesIn)],
    ["Replies", rate && measureText("traffic", rate.bytesOut)],
    ["Processor time", rate && `${microsecondsText(Math.round(rate.microseconds))}/s`],
  ] as const;
  return (
    <section class="slots-details" aria-label="Selected slot">
      <header>
        <h3>Slot {slot}</h3>
        {step(-1, "Previous slot", "‹")}
        {step(1, "Next slot", "›")}
      </header>
      <dl>
        {facts
          .filter(([, value]) => value)
          .map(([name, value]) => (
            <div key={name}>
              <dt>{name}</dt>
              <dd>{value}</dd>
            </div>
          ))}
      </dl>
      {inquiry && owner && !isSilent(owner.node) && props.isSettled && (
        <SomeKeys inquiry={inquiry} node={owner.node} slot={slot} count={use?.keys} />
      )}
    </section>
  );
}

function SomeKeys(props: {
  inquiry: Inquiry;
  node: FleetNode;
  slot: number;
  count: number | undefined;
}): JSX.Element | null {
  const { inquiry, node, slot, count = 0 } = props;
  const { value, error } = useLoaded(`${node.address} ${slot} ${count === 0}`, () =>
    askOne(inquiry, node, ["CLUSTER", "GETKEYSINSLOT", `${slot}`, `${sampleKeysMax}`]),
  );
  if (error !== undefined) return <p class="muted">Its keys cannot be listed. {error}</p>;
  if (value === undefined || value.items.length === 0) return null;
  return (
    <div class="slots-keys">
      <span class="muted">{count > value.items.length ? "Some of its keys" : "Its keys"}</span>
      {value.items.map(({ text }) => (
        <KeyLink key={text} name={text} database={0} node={node.address} />
      ))}
    </div>
  );
}
