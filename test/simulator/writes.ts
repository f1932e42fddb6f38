/**
 * Checks acknowledged writes. Replication is asynchronous, so a failover may lose the last writes, and a primary that
 * is cut off accepts writes until it notices. Both are limited:
 * - two nodes accept writes for the same slot only for a short time;
 * - only writes from the last moments before a change of primary may be lost.
 *
 * A write that replicas have confirmed (WAIT) may be lost only if all nodes that had it have failed since. CLUSTER
 * FAILOVER FORCE and TAKEOVER promise less: the new primary does not ask the old one for its last writes.
 */
import { BrokenInvariant } from "./checks.ts";

/** One acknowledged write. */
export interface Write {
  readonly id: number;
  readonly slot: number;
  readonly atMs: number;
  readonly writer: string;
  readonly previous: Write | null;
}

interface Run {
  sinceMs: number;
  lastMs: number;
}

/** A node that serves a slot gets one write for it per period. After a pause that is longer, it has stopped serving. */
const periodMs = 100;
const pauseMs = 250;

export interface WriteBounds {
  /** How long two nodes may serve the same slot. */
  readonly sideBySideMs: number;
  /** The length of the service time whose writes may all be lost. */
  readonly lostMs: number;
}

export class Writes {
  /** In the durable mode, by slot: the latest write that a client has seen confirmed, or has read. */
  readonly seen = new Map<number, Write | null>();
  private readonly seenTerms = new Map<number, number>();
  private readonly bySlot = new Map<number, Write[]>();
  private readonly byId: Write[] = [];
  /** The names of the nodes that have confirmed a write. */
  private readonly holders = new Map<Write, Set<string>>();
  private readonly runs = new Map<number, Map<string, Run>>();
  private readonly writers = new Set<string>();
  /**
   * By slot and name: primaries that were replaced by force, or that have given the slot away. Replicas may still confirm
   * their writes, and those replaced by force may still take some.
   */
  private readonly overruled = new Set<string>();

  /** `lastFailureMs` returns when this node last failed. */
  constructor(
    private readonly bounds: WriteBounds,
    private readonly lastFailureMs: (name: string) => number,
  ) {}

  get lastSeen(): Write | null {
    return this.seen.get(100) ?? null;
  }

  create(fields: Omit<Write, "id">): Write {
    const write = { id: this.byId.length, ...fields };
    this.byId.push(write);
    return write;
  }

  find(id: number): Write {
    const write = this.byId[id];
    if (write === undefined) throw new Error(`there is no write ${id}`);
    return write;
  }

  confirm(write: Write, names: readonly string[]): void {
    if (this.overruled.has(`${write.slot} ${write.writer}`)) return;
    const holders = this.holders.get(write) ?? new Set();
    for (const name of names) holders.add(name);
    this.holders.set(write, holders);
  }

  /** The leader of this term shows a value to a client. One that was replaced may show old data, but none before `floor`. */
  see(slot: number, value: Write | null, term: number | undefined, floor: Write | null): void {
    for (let write = value; floor !== null && write !== floor; write = write.previous) {
      if (write === null) throw new BrokenInvariant(`a stale read: it lacks write ${floor.id}`);
    }
    const last = this.seen.get(slot) ?? null;
    const isLatest =
      term === undefined
        ? (value?.id ?? -1) >= (last?.id ?? -1)
        : term >= (this.seenTerms.get(slot) ?? 0);
    const [later, earlier] = isLatest ? [value, last] : [last, value];
    for (let write = later; write !== earlier; write = write.previous) {
      if (write === null) throw new BrokenInvariant(`write ${earlier?.id} was seen, and is lost`);
    }
    if (isLatest) {
      this.seen.set(slot, value);
      this.seenTerms.set(slot, term ?? 0);
    }
  }

  note(write: Write): void {
    const { slot, atMs, writer } = write;
    const writes = this.bySlot.get(slot);
    if (writes === undefined) this.bySlot.set(slot, [write]);
    else writes.push(write);
    this.writers.add(writer);
    const runs = this.runs.get(slot) ?? new Map<string, Run>();
    this.runs.set(slot, runs);
    const run = this.extendRun(runs, writer, atMs);
    for (const [other, rival] of runs) {
      if (rival === run || atMs - rival.lastMs > pauseMs) continue;
      const sideBySideMs = atMs - Math.max(run.sinceMs, rival.sinceMs);
      if (sideBySideMs <= this.bounds.sideBySideMs) continue;
      throw new BrokenInvariant(
        `${writer} and ${other} both take writes for slot ${slot} since ${sideBySideMs} ms`,
      );
    }
  }

  private extendRun(runs: Map<string, Run>, writer: string, atMs: number): Run {
    const last = runs.get(writer);
    if (last !== undefined && atMs - last.lastMs <= pauseMs) {
      last.lastMs = atMs;
      return last;
    }
    const run = { sinceMs: atMs, lastMs: atMs };
    runs.set(writer, run);
    return run;
  }

  /** `name` got the slot. If it was not elected, but by force or because the slot has moved, no confirmation counts. */
  noteOwner(slot: number, name: string, isElected: boolean): void {
    this.overruled.delete(`${slot} ${name}`);
    if (isElected) return;
    for (const write of this.holders.keys()) if (write.slot === slot) this.holders.delete(write);
    for (const other of this.writers) if (other !== name) this.overruled.add(`${slot} ${other}`);
  }

  /** An operator has restored a backup, so no earlier write counts as lost. */
  noteRestore(): void {
    this.bySlot.clear();
  }

  private checkHolders(write: Write): void {
    const holders = [...(this.holders.get(write) ?? [])];
    const healthy = holders.find((name) => this.lastFailureMs(name) < write.atMs);
    if (healthy === undefined) return;
    throw new BrokenInvariant(
      `slot ${write.slot}: lost a write from ${write.atMs % 10_000_000} that ${holders.join(" and ")} ` +
        `had confirmed; ${healthy} has not failed since`,
    );
  }

  countLost(slot: number, survivor: Write | null): number {
    let count = this.bySlot.get(slot)?.length ?? 0;
    for (let write = survivor; write !== null; write = write.previous) count--;
    return count;
  }

  /** `survivor` is the last write that the slot's owner has. It includes all writes before it. */
  checkLost(slot: number, survivor: Write | null): void {
    const kept = new Set<Write>();
    for (let write = survivor; write !== null; write = write.previous) kept.add(write);
    /** For each lost write: the first write lost with it, and the number of lost writes up to it. */
    const losses = new Map<Write, { readonly first: Write; readonly count: number }>();
    for (const write of this.bySlot.get(slot) ?? []) {
      if (kept.has(write)) continue;
      this.checkHolders(write);
      const before = write.previous === null ? undefined : losses.get(write.previous);
      const { first, count } = { first: before?.first ?? write, count: (before?.count ?? 0) + 1 };
      losses.set(write, { first, count });
      if (count * periodMs <= this.bounds.lostMs) continue;
      throw new BrokenInvariant(
        `slot ${slot}: lost what was written from ${first.atMs % 10_000_000} by ${first.writer} ` +
          `to ${write.atMs % 10_000_000} by ${write.writer}`,
      );
    }
  }
}
