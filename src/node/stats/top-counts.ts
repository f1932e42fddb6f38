/** Approximate counting of the most frequent names, used to find hot keys. */

interface Counter {
  name: string;
  count: number;
  /**
   * The maximum overestimate: the part of the count that was inherited from names that previously used this counter.
   */
  error: number;
  index: number;
}

/**
 * Finds the most frequent names of a stream with a fixed number of counters: Space-Saving (Metwally, Agrawal and El
 * Abbadi, 2005). A new name takes over the lowest counter. A name with more than `total / capacity` occurrences always
 * has one.
 */
export class TopCounts {
  total = 0;
  /** In descending order of count. */
  private counters: Counter[] = [];
  private readonly byName = new Map<string, Counter>();

  constructor(private readonly capacity: number) {}

  add(name: string): void {
    const { counters } = this;
    const counter = this.byName.get(name) ?? this.assign(name);
    // It changes places with the first counter of the same count, so that the order stays.
    let low = 0;
    for (let high = counter.index; low < high;) {
      const middle = (low + high) >> 1;
      if ((counters[middle] as Counter).count > counter.count) low = middle + 1;
      else high = middle;
    }
    const first = counters[low] as Counter;
    first.index = counter.index;
    counters[first.index] = first;
    counter.index = low;
    counters[low] = counter;
    counter.count++;
    this.total++;
  }

  private assign(name: string): Counter {
    const { counters, byName } = this;
    const index = counters.length;
    if (index < this.capacity) counters.push({ name, count: 0, error: 0, index });
    const counter = counters.at(-1) as Counter;
    byName.delete(counter.name);
    counter.name = name;
    counter.error = counter.count;
    byName.set(name, counter);
    return counter;
  }

  remove(isRemoved: (name: string) => boolean): void {
    for (const { name } of this.counters) if (isRemoved(name)) this.byName.delete(name);
    this.counters = this.counters.filter(({ name }) => this.byName.has(name));
    for (const [index, counter] of this.counters.entries()) counter.index = index;
  }

  /** Returns the names, the most frequent first, each with the middle of the range in which its true count lies. */
  estimates(): { readonly name: string; readonly count: number }[] {
    return this.counters
      .map(({ name, count, error }) => ({ name, count: count - error / 2 }))
      .sort((left, right) => right.count - left.count);
  }
}
