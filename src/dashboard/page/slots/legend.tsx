/** The legend of the slot map, the table of slot owners, and the table of the fullest or busiest slots. */

import type { JSX } from "preact";
import { counted, countText, percentText } from "../../../base/text/format.ts";
import { allSlotCount } from "../../../deployment/findings/finding.ts";
import { keyCountOf, rangesText, slotCountOf } from "../../../deployment/fleet.ts";
import { isSilent } from "../data/inquiry.ts";
import { Mark, NodeLink, StateBadge } from "../parts/nodes.tsx";
import { Badge, Card, Empty, Loading, Meter, Table } from "../parts/parts.tsx";
import type { Owner, Ownership } from "./owners.ts";
import { outliersOf, type Picture } from "./paint.ts";
import { measureText, type Scale } from "./scale.ts";

function Swatch({ colour }: { colour: string }): JSX.Element {
  return <span class="slots-swatch" style={{ background: `var(${colour})` }} />;
}

export function Marks({ picture }: { picture: Picture }): JSX.Element {
  const { ownership, scale } = picture;
  const down = ownership.owners.filter(({ node }) => isSilent(node));
  const downCount = down.reduce((sum, { node }) => sum + slotCountOf(node), 0);
  const isUnknown = (owner: Owner | undefined, slot: number): boolean =>
    owner !== undefined && !isSilent(owner.node) && scale?.amounts[slot] === undefined;
  const marks = [
    [
      ownership.unownedCount,
      "unowned",
      `${counted(ownership.unownedCount, "slot")} without an owner`,
    ],
    [downCount, "down", `${counted(downCount, "slot")} of an owner that does not answer`],
    [ownership.moves.size, "moving", `${counted(ownership.moves.size, "slot")} being moved`],
    [outliersOf(picture).length, "outlier", "far above the others"],
    [scale && ownership.bySlot.some(isUnknown), "unknown", "not measured"],
  ] as const;
  const stepText = (of: Scale, step: number): string => {
    if (step === 0) return "none";
    return `${step === 1 ? "<" : "≥"} ${measureText(of.measure, of.bounds[Math.max(0, step - 2)])}`;
  };
  return (
    <ul class="slots-marks" aria-label="Legend">
      {scale === undefined && (
        <li>One cell for each slot, row by row from 0 to {allSlotCount - 1}</li>
      )}
      {scale?.amounts.some((amount) => amount !== undefined) &&
        Array.from({ length: scale.bounds.length + 2 }, (_, step) => (
          <li key={step}>
            <Swatch colour={`--slots-step-${step}`} />
            {stepText(scale, step)}
          </li>
        ))}
      {marks
        .filter(([isShown]) => isShown)
        .map(([, name, text]) => (
          <li key={name}>
            <span class={`slots-swatch slots-${name}`} />
            {text}
          </li>
        ))}
    </ul>
  );
}

export function OwnerName({ owner }: { owner: Owner | undefined }): JSX.Element {
  if (owner === undefined) return <Badge tone="bad">No owner</Badge>;
  const { node, colour } = owner;
  return (
    <span class="slots-owner">
      <Mark node={node} colour={colour} />
      <NodeLink address={node.address} />
      {isSilent(node) && <StateBadge node={node} />}
    </span>
  );
}

/** The bar is full at `most`. */
function Share({ part, most }: { part: number | undefined; most: number }): JSX.Element {
  const text = (of: number): string => (of > 0 && of < 0.001 ? "< 0.1 %" : percentText(of));
  return (
    <td class="number">
      <span class="slots-share">
        {part !== undefined && <Meter part={part / (most || 1)} />}
        <span>{part === undefined ? "–" : text(part)}</span>
      </span>
    </td>
  );
}

interface OwnersProps {
  readonly picture: Picture;
  readonly onOnly: (address: string | undefined) => void;
}

export function Owners({ picture, onOnly }: OwnersProps): JSX.Element {
  const { ownership, scale, only } = picture;
  const sums = new Map<Owner | undefined, number>();
  scale?.amounts.forEach((amount, slot) => {
    const owner = ownership.bySlot[slot];
    if (amount !== undefined) sums.set(owner, (sums.get(owner) ?? 0) + amount);
  });
  const shareOf = (owner: Owner): number | undefined => {
    if (scale === undefined) return slotCountOf(owner.node) / allSlotCount;
    return sums.has(owner) ? sums.get(owner)! / (scale.sum || 1) : undefined;
  };
  const most = Math.max(...ownership.owners.map((owner) => shareOf(owner) ?? 0));
  const showsTraffic = scale?.measure === "traffic";
  return (
    <Card title="Owners" note={counted(ownership.owners.length, "primary", "primaries")}>
      <div class="slots-owners">
        <Table label="Owners">
          <thead>
            <tr>
              <th>Primary</th>
              <th class="wide-only">Ranges</th>
              <th class="number">Slots</th>
              <th class="number">{showsTraffic ? "Traffic" : "Keys"}</th>
              <th class="number">
                Share<span class="wide-only"> of {scale?.measure ?? "slots"}</span>
              </th>
            </tr>
          </thead>
          <tbody>
            {ownership.owners.map((owner) => {
              const { node } = owner;
              const keys = node.facts === null ? undefined : keyCountOf(node);
              return (
                <tr key={node.address} class={owner === only ? "slots-chosen" : ""}>
                  <td>
                    <OwnerName owner={owner} />
                  </td>
                  <td class="wide-only muted">{rangesText(node)}</td>
                  <td class="number">
                    <button
                      type="button"
                      class="quiet"
                      title={`Show only the slots of ${node.label} on the map`}
                      aria-pressed={owner === only}
                      onClick={() => onOnly(owner === only ? undefined : node.address)}
                    >
                      {countText(slotCountOf(node))}
                    </button>
                  </td>
                  <td class="number">
                    {showsTraffic
                      ? measureText("traffic", sums.get(owner))
                      : measureText("keys", keys)}
                  </td>
                  <Share part={shareOf(owner)} most={most} />
                </tr>
              );
            })}
          </tbody>
        </Table>
      </div>
    </Card>
  );
}

interface TopProps {
  readonly ownership: Ownership;
  readonly scale: Scale;
  readonly isWaiting: boolean;
  readonly selected: number | undefined;
  readonly onSelect: (slot: number) => void;
}

export function TopSlots(props: TopProps): JSX.Element {
  const { measure, amounts, top, sum } = props.scale;
  const title = measure === "keys" ? "Fullest slots" : "Busiest slots";
  if (top.length === 0) {
    const isKnown = amounts.some((amount) => amount !== undefined);
    return (
      <Card title={title}>
        {props.isWaiting ? (
          <Loading />
        ) : (
          <Empty title={isKnown ? `No slot has any ${measure}.` : "Nothing has been measured."} />
        )}
      </Card>
    );
  }
  return (
    <Card title={title}>
      <Table label={title}>
        <thead>
          <tr>
            <th>Slot</th>
            <th>Owner</th>
            <th class="number">{measure === "keys" ? "Keys" : "Traffic"}</th>
            <th class="number">Share</th>
          </tr>
        </thead>
        <tbody>
          {top.map((slot) => (
            <tr key={slot} class={slot === props.selected ? "slots-chosen" : ""}>
              <td>
                <button type="button" class="quiet" onClick={() => props.onSelect(slot)}>
                  {slot}
                </button>
              </td>
              <td>
                <OwnerName owner={props.ownership.bySlot[slot]} />
              </td>
              <td class="number">{measureText(measure, amounts[slot])}</td>
              <Share part={amounts[slot]! / sum} most={amounts[top[0]!]! / sum} />
            </tr>
          ))}
        </tbody>
      </Table>
    </Card>
  );
}
