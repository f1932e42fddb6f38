/** Asks each node of a site, until it is disposed of, whether the site is healthy. */
import type { Connections } from "../workloads/confirmed-writes.ts";
import { NodeLoops } from "../workloads/node-loops.ts";
import type { TestSite } from "./site.ts";
import { type BoxNode, saysHealthy } from "./site-box.ts";

const PAUSE_MS = 150;

export class Verdicts {
  /** The time in which a node has said nothing but "healthy". */
  private readonly streaks = new Map<BoxNode, { firstMs: number; lastMs: number }>();
  private readonly loops: NodeLoops;

  constructor(site: TestSite) {
    this.loops = new NodeLoops(site, PAUSE_MS, (node, connections) => this.ask(node, connections));
  }

  /** Returns the longest time for which a node has now said "healthy". */
  get healthyMs(): number {
    const lengths = [...this.streaks.values()].map(({ firstMs, lastMs }) => lastMs - firstMs);
    return Math.max(0, ...lengths);
  }

  /** Does not wait for the last questions, because the caller may have to act on a verdict at once. */
  [Symbol.dispose](): void {
    void this.loops.stop();
  }

  private async ask(node: BoxNode, connections: Connections): Promise<void> {
    const lastMs = performance.now();
    const replies = await connections.pipeline(node, [["INFO", "cluster"]]);
    const firstMs = this.streaks.get(node)?.firstMs ?? performance.now();
    if (saysHealthy(String(replies?.[0]))) this.streaks.set(node, { firstMs, lastMs });
    else this.streaks.delete(node);
  }
}
