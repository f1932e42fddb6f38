/**
 * Copies what applications set up only once, Lua scripts and `notify-keyspace-events`, to the memory of all nodes of a
 * site.
 *
 * A node broadcasts each change. The bus loses a message only when its link breaks, so two nodes compare their state
 * whenever a new link connects them, and fetch the scripts that they lack. Nothing is polled or stored on disk.
 */
import { unreachable } from "../../base/assert.ts";
import type { LinkId } from "../../cluster/effects.ts";
import { scriptRequestMsMax } from "../../cluster/limits.ts";
import {
  decodeSetup,
  encodeSetup,
  type ScriptLabel,
  type SetupBody,
  type SetupMessage,
} from "../../cluster/setup/messages.ts";
import { SendBudget } from "../../cluster/setup/send-budget.ts";
import type { BareNode } from "../bare-node.ts";
import type { SiteConfig } from "./site-config.ts";
import { SiteEvents } from "./site-events.ts";
import { SiteScripts } from "./site-scripts.ts";

interface SetupModules {
  readonly config: SiteConfig;
  readonly queries: {
    readonly currentEpoch: number;
    readonly ownSlotCount: number;
    node(id: string): { readonly slotCount: number } | null;
  };
  /** Sends to one node, or to all if `targetId` is null. */
  readonly send: (targetId: string | null, payload: Uint8Array) => void;
}

export class SiteSetup {
  private readonly scripts: SiteScripts;
  private readonly events: SiteEvents;
  private readonly changeBudget = new SendBudget();
  private readonly greetedLinks = new Set<LinkId>();
  /** The scripts that each peer has listed, and that this node has yet to fetch. */
  private readonly listed = new Map<string, ScriptLabel[]>();
  /** Scripts are fetched one at a time, so that they neither fill a link nor arrive from several peers. */
  private request:
    | { readonly peerId: string; readonly name: string; readonly sentMs: number }
    | undefined;
  private hasUnsentChange = false;
  private isSendPlanned = false;
  private mustGreetAll = false;
  private hasHeardPrimary = false;
  /**
   * A `notify-keyspace-events` value that a client set before this node had learned the site's current version of that
   * setting. It is set again once the version is known.
   */
  private earlyEvents: string | undefined;

  constructor(
    private readonly node: BareNode,
    private readonly modules: SetupModules,
  ) {
    const { config, queries } = modules;
    this.scripts = new SiteScripts(node);
    this.events = new SiteEvents(node.configuration, config, () => this.announceChange());
    node.scripts.onWanted = (script, isNamed) => {
      if (this.hasSlots && this.scripts.offer(script, isNamed, queries.currentEpoch))
        this.sendSoon();
    };
  }

  private get hasSlots(): boolean {
    return this.modules.queries.ownSlotCount > 0;
  }

  /**
   * Shares a new `notify-keyspace-events` value with the site. Called after all primaries have accepted it from a plain
   * client, which means that they have checked the client's permissions.
   */
  onEventsSet(letters: string): void {
    this.earlyEvents = this.hasSlots || this.hasHeardPrimary ? undefined : letters;
    this.events.set(letters, this.modules.queries.currentEpoch);
    this.hasUnsentChange = true;
    this.sendNews();
  }

  /** Passes a client's SCRIPT FLUSH on to the other nodes. On a replica, the flush stays local. */
  onScriptsFlushed(): void {
    if (!this.hasSlots) return;
    this.scripts.onOwnFlush(this.modules.queries.currentEpoch);
    this.hasUnsentChange = true;
    this.sendNews();
  }

  /**
   * Called when this node becomes a primary. It compares its scripts and settings with all nodes, because the former
   * primary's last messages may have reached only some of them.
   */
  onPromoted(): void {
    this.scripts.fillCache();
    this.mustGreetAll = true;
  }

  /**
   * Called for each ping and pong. Sends a greeting with our script list once per link. An early greeting may be lost,
   * but by the last one between two nodes, both know each other and are connected.
   */
  onPing(linkId: LinkId, senderId: string): void {
    if (this.greetedLinks.has(linkId) || this.modules.queries.node(senderId) === null) return;
    this.greetedLinks.add(linkId);
    this.sendList(senderId, "greeting");
  }

  onLinkClosed(linkId: LinkId): void {
    this.greetedLinks.delete(linkId);
  }

  onMessage(senderId: string, payload: Uint8Array): void {
    // Ignore the message, because the script cache must not change while a script runs. Afterwards the node catches up
    // by greeting all peers.
    if (this.node.scripts.current !== undefined) {
      this.mustGreetAll = true;
      return;
    }
    const message = decodeSetup(payload);
    if (message === undefined) {
      this.node.log.debug(
        `Ignored an unreadable message from node ${senderId} about the site's scripts.`,
      );
      return;
    }
    const isFromPrimary = (this.modules.queries.node(senderId)?.slotCount ?? 0) > 0;
    this.learnChanges(message, isFromPrimary);
    this.onBody(senderId, message, isFromPrimary);
    this.fetchNext();
  }

  cron(nowMs: number): void {
    if (this.node.scripts.current !== undefined) return;
    this.dropStaleScripts();
    if (this.mustGreetAll) this.sendList(null, "greeting");
    this.mustGreetAll = false;
    if (this.hasUnsentChange || this.scripts.hasUnsent) this.sendNews();
    if (this.request === undefined || nowMs - this.request.sentMs < scriptRequestMsMax) return;
    const { peerId } = this.request;
    this.request = undefined;
    this.listed.delete(peerId);
    // The script request has timed out. If the peer is merely slow, it answers this greeting with a new list of its
    // scripts.
    this.sendList(peerId, "greeting");
    this.fetchNext();
  }

  private learnChanges({ flush, events }: SetupMessage, isFromPrimary: boolean): void {
    const isNewFlush = this.scripts.learnFlush(flush);
    const isNewValue = this.events.learn(events);
    this.dropStaleScripts();
    // A primary broadcasts a new change again, because the sender may have failed before it reached every node.
    if (this.hasSlots && (isNewFlush || isNewValue)) this.announceChange();
    if (!isFromPrimary && !this.hasSlots) return;
    this.hasHeardPrimary = true;
    if (this.earlyEvents !== undefined) this.onEventsSet(this.earlyEvents);
  }

  /**
   * Applies another node's SCRIPT FLUSH to our cache, unless we own slots. A primary keeps its own clients' scripts,
   * because permission to flush one shard must not affect another.
   */
  private dropStaleScripts(): void {
    if (!this.hasSlots) this.scripts.dropStale();
  }

  private onBody(senderId: string, body: SetupBody, isFromPrimary: boolean): void {
    switch (body.kind) {
      case "change":
        return;
      case "greeting":
      case "list":
        if (body.kind === "greeting") this.sendList(senderId, "list");
        this.listed.set(
          senderId,
          body.labels.filter((label) => this.scripts.lacks(label)),
        );
        // Give up our pending script request to this peer, because it may have been lost with an earlier link.
        if (this.request?.peerId === senderId) this.request = undefined;
        return;
      case "request": {
        const script = this.scripts.find(body.name);
        this.send(
          senderId,
          script ? { kind: "script", ...script } : { kind: "missing", name: body.name },
        );
        return;
      }
      case "missing":
        if (this.request?.name === body.name) this.request = undefined;
        return;
      case "script":
        this.scripts.learn(body, isFromPrimary);
        if (this.request?.name === body.label.name) this.request = undefined;
        return;
      default:
        unreachable(body);
    }
  }

  private fetchNext(): void {
    if (this.request !== undefined) return;
    for (const [peerId, labels] of this.listed) {
      for (let label = labels.shift(); label !== undefined; label = labels.shift()) {
        if (!this.scripts.lacks(label)) continue;
        this.request = { peerId, name: label.name, sentMs: this.node.clock.steadyMs() };
        this.send(peerId, { kind: "request", name: label.name });
        return;
      }
      this.listed.delete(peerId);
    }
  }

  private announceChange(): void {
    this.hasUnsentChange = true;
    this.sendSoon();
  }

  private sendSoon(): void {
    if (this.isSendPlanned) return;
    this.isSendPlanned = true;
    this.node.system.soon(() => {
      this.isSendPlanned = false;
      this.sendNews();
    });
  }

  /** Broadcasts the unsent changes and scripts. Whatever exceeds the rate limit is sent later by `cron`. */
  private sendNews(): void {
    const nowMs = this.node.clock.steadyMs();
    if (this.hasUnsentChange && this.changeBudget.take(0, nowMs)) {
      this.hasUnsentChange = false;
      this.send(null, { kind: "change" });
    }
    for (const script of this.scripts.takeUnsent(nowMs))
      this.send(null, { kind: "script", ...script });
  }

  private sendList(targetId: string | null, kind: "greeting" | "list"): void {
    this.send(targetId, { kind, labels: this.scripts.all().map(({ label }) => label) });
  }

  private send(targetId: string | null, body: SetupBody): void {
    const message = { ...body, flush: this.scripts.flush, events: this.events.announced };
    this.modules.send(targetId, encodeSetup(message));
  }
}
