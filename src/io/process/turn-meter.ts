/** Measures the length of event loop iterations ("turns") for DEBUG TURN-LENGTH. */
import type { TurnMeter, TurnReport } from "../../node/system.ts";
import type { EventLoop } from "../event-loop.ts";
import { loadThreadUsage, type ThreadUsage } from "./thread-usage.ts";

/** Milliseconds between two measurements. */
const periodMs = 1;

/**
 * Measures turns of the event loop with a timer that is due every millisecond. The processor time between two of its
 * calls is that of the current turn, and of short turns in the same millisecond. Processor time is used because on a
 * busy machine wall time includes the work of other processes.
 *
 * Memory is allocated only for a turn that is the longest so far. A new callback in each turn would create so much
 * garbage that its collection would take longer than the turns.
 */
export class LoopTurnMeter implements TurnMeter {
  private running = false;
  /** Counts the measurements, so that the last timer of one does not continue in the next. */
  private runs = 0;
  private turns = 0;
  private longestMs = 0;
  /** The turn with the most processor time. */
  private longest = shortestTurn;
  /** All kinds of work so far. Those that the current turn has not done have the count 0. */
  private readonly parts = new Map<string, Part>();
  private usage: ThreadUsage | undefined;
  /** Referenced only weakly, so the next garbage collection frees it. This shows that there was one. */
  private canary = new WeakRef({});

  constructor(private readonly loop: EventLoop) {}

  start(): void {
    this.turns = 0;
    this.longestMs = 0;
    this.longest = shortestTurn;
    this.parts.clear();
    if (this.running) return;
    this.running = true;
    const run = ++this.runs;
    this.usage ??= loadThreadUsage();
    const { usage } = this;
    let wall = performance.now();
    let cpu = usage.cpuMs();
    let faults = usage.pageFaults();
    const poll = (): void => {
      if (!this.running || run !== this.runs) return;
      const nextFaults = usage.pageFaults();
      this.add(performance.now() - wall, usage.cpuMs() - cpu, nextFaults - faults);
      // The meter's own work is not measured.
      wall = performance.now();
      cpu = usage.cpuMs();
      faults = nextFaults;
      this.loop.after(periodMs, poll);
    };
    this.loop.after(periodMs, poll);
  }

  private add(wallMs: number, cpuMs: number, pageFaults: number): void {
    const collected = this.canary.deref() === undefined;
    if (collected) this.canary = new WeakRef({});
    this.turns++;
    this.longestMs = Math.max(this.longestMs, wallMs);
    if (cpuMs > this.longest.longestCpuMs) {
      const parts = [...this.parts.values()]
        .filter(({ count }) => count > 0)
        .sort((a, b) => b.cpuMs - a.cpuMs)
        .map((part) => ({ ...part }));
      this.longest = { longestCpuMs: cpuMs, parts, pageFaults, collected };
    }
    for (const part of this.parts.values()) {
      part.count = 0;
      part.cpuMs = 0;
    }
  }

  cpuMs(): number {
    return this.usage?.cpuMs() ?? 0;
  }

  note(name: string, cpuMs: number): void {
    let part = this.parts.get(name);
    if (part === undefined) {
      part = { name, turns: 0, count: 0, cpuMs: 0 };
      this.parts.set(name, part);
    }
    if (part.count++ === 0) part.turns++;
    part.cpuMs += cpuMs;
  }

  counts(): readonly Part[] {
    return [...this.parts.values()];
  }

  stop(): TurnReport {
    this.running = false;
    return { turns: this.turns, longestMs: this.longestMs, ...this.longest };
  }
}

interface Part {
  readonly name: string;
  turns: number;
  count: number;
  cpuMs: number;
}

const shortestTurn: Omit<TurnReport, "turns" | "longestMs"> = {
  longestCpuMs: 0,
  parts: [],
  pageFaults: 0,
  collected: false,
};
