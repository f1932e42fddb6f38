/** Finds out when a node accepts writes to a key, and whether two nodes did at the same time. */
import type { ClusterMember } from "./cluster/cluster.ts";
import { Connections } from "./confirmed-writes.ts";
import { until } from "./server.ts";

const PERIOD_MS = 10;
/** A node that accepts nothing for longer has stopped serving the key. */
const PAUSE_MS = 250;

interface Run {
  readonly sinceMs: number;
  lastMs: number;
}

/** Writes to one node again and again, whether the node has the key's slot or not. */
export class WriteProbe {
  /** When the node accepted writes without a pause. */
  private readonly runs: Run[] = [];
  private readonly done: Promise<void>;
  private stopping = false;

  constructor(
    readonly member: ClusterMember,
    private readonly key: string,
  ) {
    this.done = this.probe();
  }

  private async probe(): Promise<void> {
    const connections = new Connections();
    for (let number = 0; !this.stopping; number++) {
      const replies = await connections.pipeline(this.member, [["SET", this.key, number]]);
      if (replies?.[0] === "OK") this.note(performance.now());
      await Bun.sleep(PERIOD_MS);
    }
    connections.close();
  }

  private note(nowMs: number): void {
    const run = this.runs.at(-1);
    if (run !== undefined && nowMs - run.lastMs <= PAUSE_MS) run.lastMs = nowMs;
    else this.runs.push({ sinceMs: nowMs, lastMs: nowMs });
  }

  get lastMs(): number {
    return this.runs.at(-1)?.lastMs ?? 0;
  }

  /** Waits until the node accepts a write. Returns the time since `sinceMs`. */
  async untilAccepted(sinceMs: number, timeoutMs: number, what: () => string): Promise<number> {
    await until(() => this.lastMs > sinceMs, timeoutMs, what);
    return this.lastMs - sinceMs;
  }

  /** Returns the longest time in which both nodes accepted writes. */
  sideBySideMs(other: WriteProbe): number {
    let longest = 0;
    for (const run of this.runs) {
      for (const { sinceMs, lastMs } of other.runs) {
        const both = Math.min(run.lastMs, lastMs) - Math.max(run.sinceMs, sinceMs);
        longest = Math.max(longest, both);
      }
    }
    return longest;
  }

  async stop(): Promise<void> {
    this.stopping = true;
    await this.done;
  }
}
