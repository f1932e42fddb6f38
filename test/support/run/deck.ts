/** Chooses random faults so that even a short run has every kind. */
import type { Prng } from "../../../src/base/prng.ts";

/** Returns a function that draws the kinds in random order. Each comes once before any comes again. */
export function deckOf<Kind>(kinds: readonly Kind[], random: Prng): () => Kind {
  const deck: Kind[] = [];
  return () => {
    if (deck.length === 0) deck.push(...kinds);
    return deck.splice(random.below(deck.length), 1)[0]!;
  };
}

/** Returns the kinds of one of several runs that divide them. `share` is such as `2/3`. */
export function shareOf<Kind>(kinds: readonly Kind[], share: string): Kind[] {
  const [, index, count] = /^([1-9]\d*)\/(\d+)$/.exec(share)?.map(Number) ?? [];
  if (!(index <= count)) throw new Error(`a share is such as 2/3, not "${share}"`);
  return kinds.filter((_, at) => at % count === index - 1);
}
