/**
 * Watches the writes that the nodes of a box have set aside. They may be the only copy, so it deletes only spare
 * entries, when disk space is short. It also tells the box whether the status must mention them.
 */
import { writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { attempt } from "../base/attempt.ts";
import {
  type AsideEntry,
  asideEntries,
  GENERATION_HOURS,
  HOURS_FILE,
  hoursOf,
  makeRoom,
  removeAside,
} from "../io/files/aside-folder.ts";
import { freeRoom } from "../io/files/disk.ts";

const HOUR_MS = 3_600_000;
/** A resting box that has no entries looks for new ones this often. */
const EMPTY_CHECK_EVERY_MS = 10_000;

interface NodeMemory {
  readonly port: number;
  readonly usedBytes: number;
}

export class AsideWatch {
  /** It lies outside the nodes' folders, which the keeper may delete. */
  readonly folder: string;
  /** The path of an entry with confirmed writes, as of the last `poll`. */
  confirmedEntry: string | undefined;
  private hasEntries = false;
  private nodes: readonly NodeMemory[] = [];
  private polledMs = Number.NEGATIVE_INFINITY;
  /** When the current hour of each entry began, by its path. */
  private hourStartsMs = new Map<string, number>();

  constructor(
    directory: string,
    private readonly print: (text: string) => void,
  ) {
    this.folder = resolve(directory, "set-aside");
  }

  /** Returns the folder if it has a complete entry. `nowMs` is monotonic. */
  poll(nowMs: number, nodes: readonly NodeMemory[]): string | undefined {
    const { folder } = this;
    this.polledMs = nowMs;
    this.nodes = nodes;
    // Each entry is judged by the memory of its own node, which applies the same threshold.
    const memoryBytes = (port: number): number =>
      nodes.find((node) => node.port === port)?.usedBytes ?? 0;
    for (const line of makeRoom(folder, memoryBytes, () => freeRoom(folder))) this.print(line);
    const before = this.hourStartsMs;
    this.hourStartsMs = new Map();
    this.hasEntries = false;
    this.confirmedEntry = undefined;
    for (const entry of asideEntries(folder)) {
      const startMs = before.get(entry.path) ?? nowMs;
      const isHourOver = nowMs - startMs >= HOUR_MS;
      if (isHourOver && !this.addHour(entry)) continue;
      this.hourStartsMs.set(entry.path, isHourOver ? nowMs : startMs);
      this.hasEntries ||= entry.isComplete;
      if (entry.rank === "confirmed") this.confirmedEntry ??= entry.path;
    }
    return this.hasEntries ? folder : undefined;
  }

  /** Does the work of `poll` between two rounds, and returns true if its result has changed. */
  hasChanged(nowMs: number): boolean {
    const { hasEntries, confirmedEntry } = this;
    if (!hasEntries && nowMs - this.polledMs < EMPTY_CHECK_EVERY_MS) return false;
    this.poll(nowMs, this.nodes);
    return hasEntries !== this.hasEntries || confirmedEntry !== this.confirmedEntry;
  }

  /** Counts running time, which no wrong clock can change. Returns false if the entry was deleted. */
  private addHour(entry: AsideEntry): boolean {
    const hours = hoursOf(entry) + 1;
    if (entry.isComplete) {
      if (hours <= GENERATION_HOURS)
        attempt(() => writeFileSync(join(entry.path, HOURS_FILE), `${hours}\n`));
      return true;
    }
    if (!removeAside(entry)) return true;
    this.print(`Deleted ${entry.path}, because it is incomplete.`);
    return false;
  }
}
