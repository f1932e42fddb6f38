/** Repeats an action for each node of a site, also for nodes that come later. A node that hangs delays no other. */

import { pace } from "../run/time.ts";
import type { TestSite } from "../site/site.ts";
import type { BoxNode } from "../site/site-box.ts";
import { Connections } from "./confirmed-writes.ts";

const SEARCH_EVERY_MS = 300;

export class NodeLoops {
  private readonly loops = new Map<BoxNode, Promise<void>>();
  private readonly search: Promise<void>;
  private isStopping = false;

  constructor(
    site: TestSite,
    private readonly pauseMs: number,
    private readonly action: (node: BoxNode, connections: Connections) => Promise<void>,
  ) {
    this.search = this.follow(site);
  }

  async stop(): Promise<void> {
    this.isStopping = true;
    await Promise.all([this.search, ...this.loops.values()]);
  }

  private async follow(site: TestSite): Promise<void> {
    for (; !this.isStopping; await pace(SEARCH_EVERY_MS)) {
      for (const node of site.members)
        if (!this.loops.has(node)) this.loops.set(node, this.repeat(node));
    }
  }

  private async repeat(node: BoxNode): Promise<void> {
    const connections = new Connections();
    for (; !this.isStopping; await pace(this.pauseMs)) await this.action(node, connections);
    connections.close();
  }
}
