/** Simulated time: the queue of scheduled events, and a log of the most recent ones. */
import { BrokenInvariant } from "./checks.ts";

export const keptLines = 1000;

export abstract class Timeline {
  nowMs = 1_700_000_000_000;
  /** The last events, printed when a test fails. */
  readonly lines: string[] = [];
  steps = 0;
  private readonly queue: { at: number; order: number; run: () => void }[] = [];
  private order = 0;

  /** The state, for the message of a failure. */
  abstract describe(): string;

  note(line: string): void {
    // Every node logs this ten times a second while another is down, which would push out all else.
    if (line.endsWith("Connection refused")) return;
    this.lines.push(`${String(this.nowMs % 10_000_000).padStart(7)} ${line}`);
    if (this.lines.length > keptLines) this.lines.shift();
  }

  after(delayMs: number, run: () => void): void {
    const item = { at: this.nowMs + delayMs, order: this.order++, run };
    // A binary heap, ordered by time and then by creation.
    let i = this.queue.push(item) - 1;
    while (i > 0) {
      const parent = (i - 1) >> 1;
      if (!before(item, this.queue[parent])) break;
      this.queue[i] = this.queue[parent] as typeof item;
      i = parent;
    }
    this.queue[i] = item;
  }

  step(): void {
    const first = this.queue[0];
    const last = this.queue.pop();
    if (first === undefined || last === undefined) throw new Error("nothing is left to happen");
    if (this.queue.length > 0) this.sink(last);
    this.nowMs = first.at;
    this.steps++;
    first.run();
  }

  run(durationMs: number): void {
    const endMs = this.nowMs + durationMs;
    while ((this.queue[0]?.at ?? endMs) < endMs) this.step();
    this.nowMs = endMs;
  }

  /** Runs until the condition is true. Checks it every 50 ms, and throws after `limitMs`. */
  until(what: string, limitMs: number, condition: () => boolean): number {
    const startMs = this.nowMs;
    while (!condition()) {
      if (this.nowMs - startMs > limitMs) {
        throw new BrokenInvariant(`after ${limitMs} ms still not: ${what}\n${this.describe()}`);
      }
      this.run(50);
    }
    return this.nowMs - startMs;
  }

  private sink(item: { at: number; order: number; run: () => void }): void {
    let i = 0;
    for (;;) {
      let child = 2 * i + 1;
      if (child >= this.queue.length) break;
      if (before(this.queue[child + 1], this.queue[child])) child++;
      if (!before(this.queue[child], item)) break;
      this.queue[i] = this.queue[child] as typeof item;
      i = child;
    }
    this.queue[i] = item;
  }
}

interface Timed {
  readonly at: number;
  readonly order: number;
}

function before(left: Timed | undefined, right: Timed | undefined): boolean {
  if (left === undefined) return false;
  if (right === undefined) return true;
  return left.at < right.at || (left.at === right.at && left.order < right.order);
}
