/** Asks each node of a site, until it is disposed of, whether the site is healthy, and if not, why. */

import type { Cause } from "../../../src/health/cause.ts";
import { decodeCauses } from "../../../src/health/wire.ts";
import { infoText } from "../../../src/resp/info-fields.ts";
import type { Connections } from "../workloads/confirmed-writes.ts";
import { NodeLoops } from "../workloads/node-loops.ts";
import type { TestSite } from "./site.ts";
import { type BoxNode, saysHealthy } from "./site-box.ts";

const PAUSE_MS = 150;

export class Verdicts {
  /** Every cause that a node has given, once for each code and subject. */
  readonly causes = new Map<string, Cause>();
  /** The INFO of the first node that has called the site unhealthy without a cause. */
  unexplained: string | undefined;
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
    this.noteCauses(String(replies?.[0]));
  }

  /** Reads the field itself, because the usual reader would derive missing causes from the sentence. */
  private noteCauses(info: string): void {
    const level = infoText(info, "cluster_site_health") ?? "healthy";
    const causes = decodeCauses(infoText(info, "cluster_site_causes")) ?? [];
    if (level !== "healthy" && causes.length === 0) this.unexplained ??= info;
    for (const cause of causes) this.causes.set(`${cause.code} ${cause.subject}`, cause);
  }
}
