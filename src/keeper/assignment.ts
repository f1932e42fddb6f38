/**
 * Gives each item some different boxes, at the least total cost. It is the method of successive shortest paths: each
 * unit takes the cheapest box, and may push earlier units on to other boxes.
 *
 * The keeper needs the exact optimum. Each of its steps lowers that, so it cannot go round in circles.
 */

export interface Task<Item, Place> {
  readonly items: readonly Item[];
  readonly places: readonly Place[];
  readonly countEach: number;
  /** Undefined: not possible. */
  readonly cost: (item: Item, place: Place) => number | undefined;
  /** What one more unit costs in a place that has got `count` units. It must not fall as the count rises. */
  readonly crowding: (place: Place, count: number) => number;
}

interface Path<Item, Place> {
  readonly cost: number;
  readonly moves: readonly { readonly item: Item; readonly from?: Place; readonly to: Place }[];
}

/** An item gets fewer places if no more are possible. */
export function assign<Item, Place>(task: Task<Item, Place>): Map<Item, Set<Place>> {
  const given = new Map(task.items.map((item) => [item, new Set<Place>()]));
  for (const item of task.items) {
    for (let unit = 0; unit < task.countEach; unit++) {
      let best: Path<Item, Place> | undefined;
      for (const [place, path] of pathsOf(item, task, given)) {
        const count = [...given.values()].filter((places) => places.has(place)).length;
        const cost = path.cost + task.crowding(place, count);
        if (best === undefined || cost < best.cost) best = { ...path, cost };
      }
      for (const move of best?.moves ?? []) {
        if (move.from !== undefined) given.get(move.item)!.delete(move.from);
        given.get(move.item)!.add(move.to);
      }
    }
  }
  return given;
}

/** Returns the cheapest way to bring one more unit into each place. */
function pathsOf<Item, Place>(
  first: Item,
  { places, cost }: Task<Item, Place>,
  given: ReadonlyMap<Item, ReadonlySet<Place>>,
): Map<Place, Path<Item, Place>> {
  const paths = new Map<Place, Path<Item, Place>>();
  const changed: Place[] = [];
  const extend = (path: Path<Item, Place>, item: Item, from?: Place): void => {
    const saved = from === undefined ? 0 : cost(item, from)!;
    for (const to of places) {
      const price = given.get(item)!.has(to) ? undefined : cost(item, to);
      if (price === undefined) continue;
      const total = path.cost - saved + price;
      if (total >= (paths.get(to)?.cost ?? Number.POSITIVE_INFINITY)) continue;
      const move = from === undefined ? { item, to } : { item, from, to };
      paths.set(to, { cost: total, moves: [...path.moves, move] });
      changed.push(to);
    }
  };
  extend({ cost: 0, moves: [] }, first);
  for (const place of changed) {
    for (const [item, held] of given) if (held.has(place)) extend(paths.get(place)!, item, place);
  }
  return paths;
}
