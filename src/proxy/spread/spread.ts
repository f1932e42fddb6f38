/**
 * Serves plain (cluster-unaware) clients when the cluster has several shards. Each command is forwarded to the node
 * that owns its keys. This node is treated like any other owner. docs/contributing/forwarding.md describes the design.
 */

import { leavingClientsMax } from "../../base/limits.ts";
import type { BareNode } from "../../node/bare-node.ts";
import type { ClientLink } from "../../node/clients/client.ts";
import type { Login, PlainClient } from "../../node/clients/plain-client.ts";
import type { SpreadCounts } from "../../node/front.ts";
import type { Owners } from "../owners/owners.ts";
import { CallPool } from "./call-pool.ts";
import { LateFlushes } from "./output.ts";
import { Rules } from "./rules.ts";
import { SharedFeeds } from "./shared-feeds.ts";
import { SideLinks } from "./side-links.ts";
import { type SharedParts, SpreadClient } from "./spread-client.ts";

const sweepEveryMs = 500;

export class Spread {
  private readonly parts: SharedParts;
  private sweptMs = 0;

  constructor(node: BareNode, owners: Owners, onEventsSet?: SharedParts["onEventsSet"]) {
    this.parts = {
      node,
      owners,
      shards: owners.shards,
      onEventsSet,
      calls: new CallPool(),
      sharedFeeds: new SharedFeeds(node, owners),
      sideLinks: new SideLinks({ node, owners }),
      lateFlushes: new LateFlushes(node.system),
      rules: new Rules(node.commands),
      counts: { forwarded: 0, unknownFates: 0 },
      blocked: new Map(),
      clients: new Set(),
      listeners: new Set(),
      leaving: new Set(),
    };
  }

  get counts(): SpreadCounts {
    return { ...this.parts.counts, links: this.parts.owners.linkCount };
  }

  /** Opens a client. Returns undefined if there is no memory for it, or if its user is missing or disabled. */
  open(link: ClientLink, login?: Login): PlainClient | undefined {
    return SpreadClient.open(this.parts, link, login);
  }

  /** Called when a primary has failed or has been replaced. Commands that wait for an owner are tried again at once. */
  onFailover(): void {
    const { node, shards } = this.parts;
    this.followOwners(node.clock.steadyMs());
    shards.wake();
  }

  private followOwners(nowMs: number): void {
    const { shards, owners, listeners } = this.parts;
    shards.noteOutages(nowMs);
    owners.closeSilent();
    const all = listeners.size > 0 ? shards.all() : [];
    for (const client of listeners) client.followFeeds(all);
  }

  cron(nowMs: number): void {
    const { clients, leaving } = this.parts;
    this.followOwners(nowMs);
    for (const client of leaving) client.reportLeft(leaving.size > leavingClientsMax);
    if (nowMs - this.sweptMs < sweepEveryMs) return;
    this.sweptMs = nowMs;
    for (const client of clients) client.noteWaiting();
  }
}
