/**
 * Checks the model's rules for one centre. It compares the application's record with the data at both ends, and with
 * the site's row in `atoll sites`. It never looks inside the uplink. docs/contributing/testing.md lists the rules.
 */
import type { SiteRow } from "../../../src/deployment/sites/row.ts";
import { type Application, type Item, jobs, type KeyKind, valuesAt } from "./application.ts";
import { type Destination, lengthLimit, periodMs, retentionMs } from "./destination.ts";
import type { Runtime } from "./runtime.ts";

/** Data may wait for two periods before a site is behind. The third allows for the uplink to notice it. */
const waitMsMax = 3 * periodMs;

/** An item that the centre should have, but does not. */
interface Gap {
  readonly key: KeyKind;
  readonly item: Item;
  readonly sinceMs: number;
  readonly isAtSite: boolean;
  /** True if the item may have been trimmed from a recreated key before a restarted uplink had found that key. */
  readonly mayBeUnseen: boolean;
}

export class Audit {
  okCount = 0;
  gaps = new Map<Item, Gap>();
  /** The items that a limit at the centre is meant to remove. */
  readonly beyondLimit = new Set<Item>();
  private row: SiteRow | undefined;

  constructor(
    private readonly runtime: Runtime,
    private readonly application: Application,
    private readonly destination: Destination,
    private readonly hasOutbox: boolean,
  ) {}

  /** Compares both ends. `atSite` has the values of each key, as last seen at the site. */
  compare(atSite: ReadonlyMap<KeyKind, Set<number>>) {
    const { centre, prefix, hasLimits, uplinkStartedMs } = this.destination;
    const gaps = new Map<Item, Gap>();
    for (const [key, items] of this.application.items) {
      const atCentre = valuesAt(centre, prefix, key);
      if (hasLimits) for (const item of this.excessOf(key, items)) this.beyondLimit.add(item);
      let mayBeUnseen = false;
      for (const item of items) {
        if (item.isDeleted)
          mayBeUnseen = key.bound !== undefined && item.writtenMs <= uplinkStartedMs;
        else if (atCentre.has(item.value)) mayBeUnseen = false;
        if (item.isWithdrawn || atCentre.has(item.value) || this.beyondLimit.has(item)) continue;
        const sinceMs = this.gaps.get(item)?.sinceMs ?? this.runtime.nowMs;
        const isAtSite = atSite.get(key).has(item.value);
        gaps.set(item, { key, item, sinceMs, isAtSite, mayBeUnseen });
      }
    }
    this.gaps = gaps;
  }

  /** Checks that a site which is listed as "ok" had no uncounted loss and no old backlog when it reported. */
  checkList() {
    const { runtime, destination } = this;
    const row = destination.readRow();
    if (row?.status !== this.row?.status || row?.lost !== this.row?.lost)
      runtime.note(
        `${destination.centre.name} lists: ${row?.status}, ${row?.lost} lost, ${row?.text}`,
      );
    this.row = row;
    if (row?.status !== "ok") return;
    this.okCount++;
    if (this.hasOutbox && !destination.canConfirm)
      throw new Error(`ok despite a blocked outbox at ${destination.centre.name}`);
    // A run lasts less than the day for which a loss must be shown.
    if (row.lost > 0) throw new Error(`ok despite a recent loss at ${destination.centre.name}`);
    const reportedMs = runtime.nowMs - Math.min(1000 * row.heardAgeSeconds, 3 * periodMs);
    const old = [...this.gaps.values()].filter(({ sinceMs }) => sinceMs < reportedMs - waitMsMax);
    const problem = this.problemWith(old);
    if (problem) throw new Error(`ok despite ${problem}`);
  }

  /** Returns what is wrong if the uplink has had the time to send everything, and to report its losses. */
  get finalProblem() {
    if (this.row === undefined || this.row.status === "silent") return "no report at the centre";
    return this.problemWith([...this.gaps.values()]);
  }

  /** The outbox loses no entry, whether or not the centre can confirm a sync. */
  checkOutbox() {
    const lost = [...this.gaps.values()].filter(({ key, isAtSite }) => key === jobs && !isAtSite);
    if (this.hasOutbox && lost.length > 0)
      throw new Error(`deleted from the outbox too early: ${this.describe(lost)}`);
  }

  /** A sample that the centre has dropped is counted although the site still has it. That never happens to an entry. */
  private problemWith(gaps: readonly Gap[]) {
    const { lost, status } = this.row;
    const gone = gaps.filter(
      ({ isAtSite, item, mayBeUnseen }) =>
        !isAtSite && (status === "ok" || !(item.isDeleted || mayBeUnseen)),
    );
    if (gone.length > lost) return `an uncounted loss: ${this.describe(gone)}`;
    const unsent = gaps.filter(
      ({ key, isAtSite }) =>
        isAtSite && (!key.isSeries || gaps.filter(({ item }) => !item.isDeleted).length > lost),
    );
    return unsent.length > 0 ? `an old backlog: ${this.describe(unsent)}` : undefined;
  }

  /** A retention counts back from the newest sample, but never from beyond the centre's clock. */
  private excessOf(key: KeyKind, items: readonly Item[]) {
    if (!key.isSeries) return items.slice(0, -lengthLimit);
    const newestMs = Math.max(...items.map(({ timeMs }) => timeMs));
    const nowMs = Math.max(this.destination.centre.wallMs, this.runtime.nowMs);
    return items.filter(({ timeMs }) => timeMs < Math.min(newestMs, nowMs) - retentionMs);
  }

  private describe(gaps: readonly Gap[]) {
    const keys = [...Map.groupBy(gaps, ({ key }) => key.name)].map(
      ([name, all]) =>
        `${all.length} of ${name} (${all[0].item.value} to ${all.at(-1).item.value})`,
    );
    return `${this.destination.centre.name} lacks ${keys.join(", ")}, and lists ${this.row?.status} with ${this.row?.lost} lost`;
  }
}
