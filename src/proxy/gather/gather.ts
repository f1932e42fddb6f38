/**
 * Collects the partial results of a query by labels, such as TS.MRANGE, from all shards. The engine produces and merges
 * the partial results; the code in this folder makes sure that they cover all slots. docs/contributing/forwarding.md
 * describes the design.
 */

import type { ClusterQueries } from "../../cluster/commands/queries.ts";
import type { BareNode } from "../../node/bare-node.ts";
import type { Client } from "../../node/clients/client.ts";
import type { Question } from "../../node/execution/parts.ts";
import type { Owners } from "../owners/owners.ts";
import { QueryLinks } from "./links.ts";
import { Query, type QueryModules } from "./query.ts";

export class Gather {
  private readonly modules: QueryModules;
  private readonly running = new Map<Client, Query>();

  constructor(
    node: BareNode,
    queries: ClusterQueries,
    private readonly owners: Owners,
  ) {
    const links = new QueryLinks(node, owners);
    const modules = { node, queries, links, shards: owners.shards, heldBytes: 0 };
    this.modules = modules;
    node.limits.addHolder(() => modules.heldBytes);
    node.lifecycle.closed.add((client) => this.running.get(client)?.end());
  }

  /** Called when a primary has failed or has been replaced. The queries check their requests, or ask again, at once. */
  onFailover(): void {
    this.owners.closeSilent();
    for (const query of this.running.values()) query.resetPause();
    this.modules.shards.wake();
  }

  ask(question: Question): void {
    const query = new Query(this.modules, question, () => this.running.delete(question.client));
    this.running.set(question.client, query);
    query.start();
  }
}
