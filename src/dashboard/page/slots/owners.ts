/** Who owns each slot, from the site alone. */
import type { Site, SiteNode } from "../../site.ts";

export const slotCount = 16_384;
/** Of `--series-0` and the following colours. */
const seriesCount = 8;

export interface Owner {
  readonly node: SiteNode;
  /** The name of a CSS variable. */
  readonly colour: string;
}

export interface Ownership {
  /** In the order of their first slots, so that neighbours differ in colour, and a failover changes none. */
  readonly owners: readonly Owner[];
  readonly bySlot: readonly (Owner | undefined)[];
  readonly unownedCount: number;
  /** The address of the target, for each slot that is being moved. */
  readonly moves: ReadonlyMap<number, string>;
}

export function ownershipOf({ nodes }: Site): Ownership {
  const firstOf = ({ slots }: SiteNode): number =>
    slots.reduce((least, [first]) => Math.min(least, first), slotCount);
  const owners = nodes
    .filter(({ role, slots }) => role === "primary" && slots.length > 0)
    .map((node) => ({ node, first: firstOf(node) }))
    .sort((left, right) => left.first - right.first)
    .map(({ node }, at) => ({ node, colour: `--series-${at % seriesCount}` }));
  const bySlot = new Array<Owner | undefined>(slotCount).fill(undefined);
  for (const owner of owners)
    for (const [first, last] of owner.node.slots) bySlot.fill(owner, first, last + 1);
  return {
    owners,
    bySlot,
    unownedCount: bySlot.filter((owner) => owner === undefined).length,
    moves: new Map(nodes.flatMap(({ migrating }) => migrating)),
  };
}

/** Returns undefined for anything but the number of a slot. */
export function slotOf(text: string | null): number | undefined {
  return /^\d{1,5}$/.test(text ?? "") && Number(text) < slotCount ? Number(text) : undefined;
}

/** `0–5460, 6000`, or the first ranges and the number of the others. */
export function rangesText({ slots }: SiteNode): string {
  const texts = slots
    .slice(0, 2)
    .map(([first, last]) => (first === last ? first : `${first}–${last}`));
  return texts.join(", ") + (slots.length > 2 ? ` +${slots.length - 2}` : "");
}
