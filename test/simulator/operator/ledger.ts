/** Records the confirmed writes of a site and the losses to which its operator has agreed, and compares the two. */
import { watchedSlots } from "../dataset.ts";
import { demand } from "../site/rules.ts";
import { type Write, Writes } from "../writes.ts";

/** A primary confirms ten writes a second. The manual allows two seconds of lag before a ping that comes once a second. */
const lostWritesMax = 30;

export function historyOf(last: Write | null | undefined): Set<Write> {
  const history = new Set<Write>();
  for (let write = last; write; write = write.previous) history.add(write);
  return history;
}

/** Returns the watched slots for which this output of `atoll recover` announces a loss. */
export function slotsGivenUp(output: string): number[] {
  const section = output
    .split(/following will be lost:\n/)
    .at(-1)
    .split("\n\n")[0];
  const lists = Array.from(section.matchAll(/ slots? \(([^)]*)\)/g), ([, list]) => list);
  const ranges = lists
    .flatMap((list) => list.split(", "))
    .map((range) => range.split("–").map(Number));
  const isAll = /^\s*All (writes,|keys of the site)/m.test(section);
  return watchedSlots.filter(
    (slot) => isAll || ranges.some(([first, last = first]) => first <= slot && slot <= last),
  );
}

export class Ledger extends Writes {
  private readonly confirmed = new Set<Write>();
  /** By slot: the last write that was confirmed, and the time up to which the operator has given writes up. */
  private readonly latest = new Map<number, Write>();
  private readonly givenUpMs = new Map<number, number>();

  constructor(private readonly isDurable: boolean) {
    super({ sideBySideMs: 2000, lostMs: Infinity }, () => Infinity);
  }

  override note(write: Write): void {
    super.note(write);
    this.see(write.slot, write);
  }

  override see(_slot: number, write: Write | null): void {
    if (write === null || this.confirmed.has(write)) return;
    this.confirmed.add(write);
    this.latest.set(write.slot, write);
  }

  /** `check` replaces this, because it knows what was announced. */
  override checkLost(): void {}

  get lastWrites(): Write[] {
    return [...this.latest.values()];
  }

  /** The operator has agreed to the losses in this output of `atoll recover`. */
  giveUp(output: string, nowMs: number): void {
    for (const slot of slotsGivenUp(output)) this.givenUpMs.set(slot, nowMs);
  }

  /** Checks that each lost write was announced, or is within the bound. `kept` has all writes that the site still has. */
  check(kept: ReadonlySet<Write>): void {
    const counts = new Map<Write | null, number>();
    for (const write of this.confirmed) {
      const { slot, atMs, writer, previous } = write;
      if (kept.has(write) || atMs <= (this.givenUpMs.get(slot) ?? 0)) continue;
      const count = 1 + (counts.get(previous) ?? 0);
      counts.set(write, count);
      demand(
        count <= (this.isDurable ? 0 : lostWritesMax),
        () =>
          `an unannounced loss: ${count} writes of ${writer} to slot ${slot}, up to ${atMs % 10_000_000}`,
      );
    }
  }
}
