/** Handles the transactions of a plain (cluster-unaware) client when the cluster has several shards. */
import { ByteSink } from "../../base/bytes/byte-sink.ts";
import { latin1 } from "../../base/bytes/bytes.ts";
import { encodeReply, nullArray } from "../../base/redis/reply.ts";
import type { Asker } from "./asker.ts";
import {
  Call,
  CallState,
  callOf,
  crossSlotText,
  errorBytes,
  isErrorBytes,
  type ScriptText,
} from "./call.ts";
import { exec, multi, type OwnerLink } from "./owner-link.ts";
import type { Request } from "./request.ts";
import { keysOf, Place, type Rule } from "./rules.ts";
import { scriptOf } from "./scripts.ts";
import { spansByArguments } from "./spanning.ts";

/** Keyless commands that behave the same on any node and do not change the state of the connection. */
const portable = new Set(["ping", "echo", "time", "info", "publish", "unwatch"]);

/** The state of an active WATCH: the slot of the watched keys, and the link on which they are watched. */
interface Watch {
  readonly slot: number;
  readonly link: OwnerLink | undefined;
  /**
   * Set if WATCH was redirected, for example to the target of a migrating slot. The transaction uses the same
   * redirection.
   */
  readonly redirect: Call["redirect"];
  /**
   * True if EXEC must abort because a change could go unnoticed: the keys are watched on different links, or the
   * client's profile has changed.
   */
  isBroken: boolean;
}

/**
 * Holds one client's WATCH state and the commands between MULTI and EXEC. The client's local counterpart (`Home`) also
 * enters MULTI, and queues the keyless commands. If the transaction has keys, they must all be in one slot, and the
 * whole transaction is sent to that slot's owner.
 */
export class Transaction {
  /** The encoded MULTI, followed by the commands queued so far. */
  private commands: ByteSink | undefined;
  private count = 0;
  private scripts = new Set<ScriptText>();
  private slots = new Set<number>();
  private needsOwner = false;
  private writes = false;
  /** The name of the first queued command that can run only on this node, if any. */
  private homeCommand: string | undefined;
  private watch: Watch | undefined;

  constructor(private readonly asker: Asker) {}

  get bytes(): number {
    return this.commands?.length ?? 0;
  }

  /** True if the transaction must be sent to a slot's owner instead of running on the local client. */
  get isForwarded(): boolean {
    return this.needsOwner || this.watch !== undefined;
  }

  /** Queues a command. Returns an error if it cannot be part of a transaction. */
  add(rule: Rule, request: Request): string | undefined {
    const { row, place } = rule;
    const setsEvents = row.fullName === "config|set" && spansByArguments(rule, request);
    if ((place === Place.Spanning || setsEvents) && row.name !== "wait" && row.name !== "waitaof")
      return `CROSSSLOT '${row.fullName}' runs on all shards, so it cannot be in a transaction`;
    // At EXEC, this node would require the shard channel's slot to be one of its own.
    if (row.name === "ssubscribe" || row.name === "sunsubscribe")
      return "ERR Command not allowed inside a transaction";
    if (runsAtHome(rule)) {
      if (!portable.has(row.fullName)) this.homeCommand ??= row.fullName;
    } else {
      const slots = new Set(keysOf(rule, request).map((at) => request.slotOf(at)));
      if (slots.size > 1) return crossSlotText;
      for (const slot of slots) this.slots.add(slot);
      for (const script of scriptOf(this.asker.parts.node, rule, request) ?? [])
        this.scripts.add(script);
      this.needsOwner = true;
    }
    this.writes ||= rule.writes;
    this.begun().appendPart(request.bytes, request.start, request.end);
    this.count++;
    return undefined;
  }

  private begun(): ByteSink {
    this.commands ??= new ByteSink();
    if (this.commands.length === 0) this.commands.append(multi);
    return this.commands;
  }

  /** Forwards the transaction and returns the reply to EXEC. The queue of commands is cleared immediately. */
  async run(): Promise<Uint8Array> {
    const { asker, watch, homeCommand, count, scripts, writes } = this;
    const slots = new Set(watch === undefined ? this.slots : [...this.slots, watch.slot]);
    const [slot = asker.parts.shards.anySlot] = slots;
    const commands = this.begun();
    commands.append(exec);
    const bytes = commands.bytes();
    const call = new Call(bytes, 0, bytes.length, watch === undefined ? slot : -1, writes);
    call.leadingReplies = count + 1;
    call.scripts = [...scripts];
    this.forgetCommands();
    const aborted = encodeReply(nullArray, asker.links.profile.protocol);
    let early = watch?.isBroken ? aborted : undefined;
    if (homeCommand !== undefined) {
      const cause = `'${homeCommand}' cannot run on the shard that has its keys`;
      early = errorBytes(`EXECABORT Transaction discarded because of: ${cause}`);
    }
    if (slots.size > 1) early = errorBytes(crossSlotText);
    if (early !== undefined) {
      this.unwatch();
      return early;
    }
    if (watch === undefined) return asker.ask(call);
    this.watch = undefined;
    call.redirect = watch.redirect;
    // If the watched keys have migrated or the link was lost, they may have changed. Abort the transaction, which a
    // client that uses WATCH must be prepared to retry anyway.
    if (watch.link === undefined || watch.link.loss !== undefined) return aborted;
    const reply = await asker.askOn(watch.link, call);
    return call.state === CallState.Failed ? aborted : reply;
  }

  async watchKeys(request: Request): Promise<Uint8Array> {
    const slot = this.watch?.slot ?? request.slotOf(1);
    for (let at = 1; at < request.count; at++)
      if (request.slotOf(at) !== slot) return errorBytes(crossSlotText);
    const call = new Call(request.bytes, request.start, request.end, slot, false);
    const reply = await this.asker.ask(call);
    if (isErrorBytes(reply)) return reply;
    const link = this.asker.lastLink;
    this.watch ??= { slot, link, redirect: call.redirect, isBroken: false };
    if (link !== this.watch.link) {
      this.watch.isBroken = true;
      this.unwatchOn(link);
    }
    return latin1("+OK\r\n");
  }

  get isWatching(): boolean {
    return this.watch !== undefined;
  }

  unwatch(): void {
    this.unwatchOn(this.watch?.link);
    this.watch = undefined;
  }

  /** Ends the watch on a link that is still open. An empty transaction does that, too, for a user without UNWATCH. */
  private unwatchOn(link: OwnerLink | undefined): void {
    if (link === undefined || link.loss !== undefined) return;
    for (const name of this.asker.mayRun(["UNWATCH"]) ? ["UNWATCH"] : ["MULTI", "EXEC"]) {
      const call = callOf([name], -1);
      call.isIgnored = true;
      link.send(call);
    }
  }

  /** Invalidates an active WATCH, because it belongs to the client's previous user, protocol or database. */
  onProfileChanged(): void {
    if (this.watch !== undefined) this.watch.isBroken = true;
  }

  forgetCommands(): void {
    this.commands = undefined;
    this.scripts = new Set();
    this.slots = new Set();
    this.count = 0;
    this.needsOwner = false;
    this.writes = false;
    this.homeCommand = undefined;
  }
}

export function runsAtHome({ place }: Rule): boolean {
  return place === Place.Home || place === Place.Transaction || place === Place.Subscription;
}
