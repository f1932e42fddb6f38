/**
 * Calculates how a rebalance distributes the slots. `atoll cluster` and a site's keeper move slots accordingly, and the
 * dashboard previews the result.
 */

/** In percent of a node's slots. */
export const usualThreshold = 2;

export interface Holder<Node> {
  readonly node: Node;
  readonly slotCount: number;
  readonly weight: number;
}

export interface Share<Node> extends Holder<Node> {
  /** How many slots the node has too many; negative if it has too few. */
  surplus: number;
}

export interface Transfer<Node> {
  readonly source: Node;
  readonly target: Node;
  readonly count: number;
}

/**
 * Returns the shares, with the greatest need first; undefined if all are within the threshold. At least one weight must
 * be above 0.
 */
export function sharesOf<Node>(
  holders: readonly Holder<Node>[],
  threshold = usualThreshold,
): Share<Node>[] | undefined {
  const slotCount = holders.reduce((sum, each) => sum + each.slotCount, 0);
  const totalWeight = holders.reduce((sum, { weight }) => sum + weight, 0);
  const shares = holders.map((holder) => ({
    ...holder,
    surplus: holder.slotCount - Math.trunc((slotCount / totalWeight) * holder.weight),
  }));
  if (!shares.some((share) => isBeyond(share, threshold))) return undefined;
  distributeRest(shares);
  return shares.sort((left, right) => left.surplus - right.surplus);
}

function isBeyond({ slotCount, surplus }: Share<unknown>, threshold: number): boolean {
  const expected = slotCount - surplus;
  if (threshold <= 0) return false;
  if (slotCount === 0) return expected > 1;
  return Math.abs(100 - (100 * expected) / slotCount) > threshold;
}

/** Shares are rounded down. The nodes that receive slots also get those that remain. */
function distributeRest(shares: readonly Share<unknown>[]): void {
  let rest = shares.reduce((sum, { surplus }) => sum + surplus, 0);
  while (rest > 0) {
    for (const share of shares) {
      if (share.surplus > 0 || rest <= 0) continue;
      share.surplus--;
      rest--;
    }
  }
}

/** `shares` begins with the nodes that need slots and ends with those that have too many. */
export function transfersOf<Node>(shares: readonly Share<Node>[]): Transfer<Node>[] {
  const open = shares.map((share) => ({ ...share }));
  const transfers: Transfer<Node>[] = [];
  for (let to = 0, from = open.length - 1; to < from;) {
    const target = open[to]!;
    const source = open[from]!;
    const count = Math.min(Math.abs(target.surplus), Math.abs(source.surplus));
    if (count > 0) transfers.push({ source: source.node, target: target.node, count });
    target.surplus += count;
    source.surplus -= count;
    if (target.surplus === 0) to++;
    if (source.surplus === 0) from--;
  }
  return transfers;
}
