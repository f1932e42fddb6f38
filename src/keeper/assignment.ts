/**
 * Assigns each item to a number of distinct places at the lowest total cost. `placement.ts` uses it to assign shards to
 * boxes. The algorithm is successive shortest paths: each unit (one copy of an item) takes the cheapest place, and may
 * push earlier units to other places.
 *
 * The keeper needs the exact optimum. Each of its steps lowers the optimal remaining cost, so it cannot go round in
 * circles.
 */
import { assert } from "../base/assert.ts";

export interface Problem<Item, Place> {
  readonly items: readonly Item[];
  readonly places: readonly Place[];
  readonly countEach: number;
  /** The cost of putting the item in this place, or undefined if that is not allowed. */
  readonly cost: (item: Item, place: Place) => number | undefined;
  /**
   * The extra cost of adding one more item to a place that already holds `count` items. It must not decrease as `count`
   * grows.
   */
  readonly crowding: (place: Place, count: number) => number;
}

interface Path<Place> {
  readonly cost: number;
  /**
   * The reassignments along this path. `held` is the set of places assigned to an item, in which `to` replaces `from`.
   */
  readonly moves: readonly {
    readonly held: Set<Place>;
    readonly from: Place | undefined;
    readonly to: Place;
  }[];
}

/**
 * Returns the places assigned to each item, in the order of the items. An item gets fewer than `countEach` places if
 * too few are allowed for it.
 */
export function assign<Item, Place>(problem: Problem<Item, Place>): Map<Item, Set<Place>> {
  const given = new Map(problem.items.map((item) => [item, new Set<Place>()]));
  for (const entry of given) {
    for (let unit = 0; unit < problem.countEach; unit++) {
      let best: Path<Place> | undefined;
      for (const [place, path] of pathsOf(entry, problem, given)) {
        const count = [...given.values()].filter((places) => places.has(place)).length;
        const cost = path.cost + problem.crowding(place, count);
        if (best === undefined || cost < best.cost) best = { ...path, cost };
      }
      for (const { held, from, to } of best?.moves ?? []) {
        if (from !== undefined) held.delete(from);
        held.add(to);
      }
    }
  }
  return given;
}

/**
 * For each place, returns the cheapest chain of reassignments that gives the item `first` another place, and leaves
 * this place with one more item.
 */
function pathsOf<Item, Place>(
  first: [Item, Set<Place>],
  { places, cost }: Problem<Item, Place>,
  given: ReadonlyMap<Item, Set<Place>>,
): Map<Place, Path<Place>> {
  const paths = new Map<Place, Path<Place>>();
  const changed: Place[] = [];
  const extend = (path: Path<Place>, [item, held]: typeof first, from?: Place): void => {
    const saved = from === undefined ? 0 : cost(item, from);
    assert(saved !== undefined, "an item has only places that are possible for it");
    for (const to of places) {
      const price = held.has(to) ? undefined : cost(item, to);
      if (price === undefined) continue;
      const total = path.cost - saved + price;
      if (total >= (paths.get(to)?.cost ?? Number.POSITIVE_INFINITY)) continue;
      paths.set(to, { cost: total, moves: [...path.moves, { held, from, to }] });
      changed.push(to);
    }
  };
  extend({ cost: 0, moves: [] }, first);
  for (const place of changed) {
    const path = paths.get(place);
    assert(path !== undefined, "a place has changed by getting a path");
    for (const [item, held] of given) if (held.has(place)) extend(path, [item, held], place);
  }
  return paths;
}
