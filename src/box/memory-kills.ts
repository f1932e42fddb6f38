/**
 * Keeps track of the nodes that the kernel kills for lack of memory, and keeps the box from loading the same data in a
 * loop. Used by `nodes.ts`.
 *
 * After one kill, the node simply restarts, because another program may have needed the memory for a moment. After a
 * second kill on the box, the node is *starved*: it stays down until more memory is free, or for a time that doubles
 * with each kill. If another box serves its shard, the keeper sets its files aside meanwhile, and it returns empty.
 */
import { killDoublingsMax, killRetryPart, killTimeouts } from "../keeper/limits.ts";
import type { KillReport } from "../keeper/report.ts";

interface KillModules {
  /** Returns how many processes of this box's cgroup, or else of the machine, the kernel has killed. */
  readonly killCount: () => number;
  readonly nodeTimeoutMs: number;
}

interface Kill extends KillReport {
  /** How many kills have come before it. */
  readonly number: number;
  readonly atMs: number;
  /** For how long it counts as recent. */
  readonly recentMs: number;
}

/** A kill in the kernel's counter explains the death of a node for this long. It may have hit another program. */
const explainsMs = 10_000;
/** Kills within this time are one event, because no node has restarted in between. */
const sameEventMs = 1000;
/** After this long without a kill, earlier kills no longer lengthen the wait. */
const forgottenMs = 86_400_000;
/** A starved node starts again once the free memory has grown by this part of the machine's memory. */
const reliefPart = 0.1;

export class MemoryKills {
  private counted: number;
  private unexplained = { count: 0, atMs: 0 };
  private last: Kill | undefined;
  /** For the port of each starved node, the least free memory that was measured since the node ended. */
  private readonly starved = new Map<number, number>();

  constructor(private readonly modules: KillModules) {
    this.counted = modules.killCount();
  }

  /** Must be called regularly, so that the kill of another program is not blamed for a much later death. */
  poll(nowMs: number): void {
    const count = this.modules.killCount();
    if (nowMs - this.unexplained.atMs > explainsMs) this.unexplained.count = 0;
    if (count > this.counted)
      this.unexplained = { count: this.unexplained.count + count - this.counted, atMs: nowMs };
    this.counted = count;
  }

  /** Called for a node that may have ended by SIGKILL. Returns true if the kernel has killed it for memory. */
  onDeath(port: number, nowMs: number): boolean {
    this.poll(nowMs);
    if (this.unexplained.count === 0) return false;
    this.unexplained.count--;
    this.last = this.nextKill(port, nowMs);
    if (this.last.isRepeated) this.starve(port);
    return true;
  }

  /** Keeps a node down that has just ended. The memory that it has freed is no relief for the other starved nodes. */
  starve(port: number): void {
    for (const each of [port, ...this.starved.keys()]) this.starved.set(each, Infinity);
  }

  isStarved(port: number): boolean {
    return this.starved.has(port);
  }

  release(port: number): void {
    this.starved.delete(port);
  }

  /** Lets the starved nodes start again that have a better chance now. */
  onMeasured(freeBytes: number, totalBytes: number, nowMs: number): void {
    const { atMs = 0, recentMs = 0 } = this.last ?? {};
    const isRetryDue = nowMs - atMs >= recentMs * killRetryPart;
    for (const [port, leastBytes] of this.starved) {
      const hasRelief = freeBytes - leastBytes >= totalBytes * reliefPart;
      if (hasRelief || isRetryDue) this.release(port);
      else this.starved.set(port, Math.min(leastBytes, freeBytes));
    }
  }

  /** Returns the last kill while it is recent. */
  report(nowMs: number): KillReport | undefined {
    const { last } = this;
    if (last === undefined || nowMs - last.atMs >= last.recentMs) return undefined;
    return { port: last.port, isRepeated: last.isRepeated };
  }

  private nextKill(port: number, atMs: number): Kill {
    const { last } = this;
    if (last !== undefined && atMs - last.atMs < sameEventMs) return last;
    const number = last === undefined || atMs - last.atMs > forgottenMs ? 0 : last.number + 1;
    const firstMs = killTimeouts * this.modules.nodeTimeoutMs;
    // The keeper offers the data again as soon as a kill is no longer recent, so a kill just after that is a repetition
    // too.
    const isRepeated = last !== undefined && atMs - last.atMs < last.recentMs + firstMs;
    const recentMs = firstMs * 2 ** Math.min(number, killDoublingsMax);
    return { port, isRepeated, number, atMs, recentMs };
  }
}
