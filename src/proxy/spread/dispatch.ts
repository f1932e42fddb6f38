/** Routes each command of a plain (cluster-unaware) client to the node or nodes on which it must run. */
import { ClientFlag } from "../../../assembly/abi.ts";
import { CommandFlag } from "../../../assembly/command-ids.ts";
import { latin1, latin1Text } from "../../base/bytes/bytes.ts";
import type { TopicKind } from "../../node/pubsub/topics.ts";
import type { Asker } from "./asker.ts";
import { mayBlock, renewalOf, unblock } from "./blocking.ts";
import { type Call, crossSlotText, errorBytes } from "./call.ts";
import { type Feeds, needsFeed } from "./feeds.ts";
import type { Home } from "./home.ts";
import type { Pipeline } from "./pipeline.ts";
import type { Request } from "./request.ts";
import { crossesUnnoticed, firstKeyOf, Place, type Rule } from "./rules.ts";
import { guardOf, scriptOf } from "./scripts.ts";
import { span, spansByArguments } from "./spanning.ts";
import { type Joining, needsSplit, split } from "./split.ts";
import { runsAtHome, Transaction } from "./transaction.ts";

/** The interface through which a command controls when its client's next command may start. */
export interface Turns extends Joining {
  readonly feeds: Feeds;
  /** Queues the parts of a split command. They are all sent before the client's next command starts. */
  addParts(parts: Iterator<Call>): void;
  /**
   * Delays the client's next command until `reply` resolves. `blocks` is true if the command may block indefinitely.
   */
  await(reply: Promise<Uint8Array | undefined>, blocks: boolean): void;
  /** Delays the client's next command until the current one has run locally or has received its reply. */
  runAlone(): void;
}

const queued = latin1("+QUEUED\r\n");
const topicKinds: Readonly<Record<string, TopicKind>> = {
  subscribe: "channel",
  psubscribe: "pattern",
  ssubscribe: "shardChannel",
};

/** Starts each command of one plain client, either on this node or by forwarding it. */
export class Dispatch {
  readonly transaction: Transaction;

  constructor(
    private readonly asker: Asker,
    private readonly home: Home,
    private readonly pipeline: Pipeline,
    private readonly turns: Turns,
  ) {
    this.transaction = new Transaction(asker);
  }

  /** Starts the command. Returns false if it cannot start until earlier commands have been answered. */
  start(request: Request): boolean {
    const { home, pipeline } = this;
    const { flags } = home;
    const found = this.asker.parts.rules.of(request);
    const fails = found === undefined || this.failsAtHome(found, request, flags);
    const isUsual = !fails && (flags & (ClientFlag.Multi | ClientFlag.ReplySkip)) === 0;
    if (isUsual && this.travelsWithOthers(found, request)) return this.forward(found, request);
    if (!pipeline.isEmpty) return false;
    this.turns.runAlone();
    if (fails) this.refuse(found, request);
    else if ((flags & ClientFlag.Multi) !== 0) this.queue(found, request);
    else this.startAlone(found, request);
    return true;
  }

  /**
   * Returns true if the command should not be forwarded, because this node will reject it with the same error as a
   * standalone server.
   */
  private failsAtHome(rule: Rule, request: Request, flags: number): boolean {
    const { parts, links } = this.asker;
    const { row, place } = rule;
    if ((flags & ClientFlag.NeedsAuth) !== 0) return true;
    const mayLeave = place !== Place.Home || row.fullName === "client|unblock";
    if (!mayLeave && !spansByArguments(rule, request)) return false;
    if (parts.node.clients.call.suspended !== undefined) {
      // Nothing is forwarded while a script is running on this node. SCRIPT KILL and FUNCTION KILL do not fail, but
      // they also stay here, because they are meant for that script.
      if ((row.flags & CommandFlag.AllowBusy) === 0 || row.group === "scripting") return true;
    }
    const isListening = (flags & ClientFlag.Subscribed) !== 0 && links.profile.protocol === 2;
    if (isListening && (row.flags & CommandFlag.Subscriber) === 0) return true;
    return this.home.denies(rule, request);
  }

  /**
   * Runs a command locally so that it produces its error, making sure that a cluster redirection does not hide that
   * error.
   */
  private refuse(rule: Rule | undefined, request: Request): void {
    const { home } = this;
    // Compare the name, because `rule` is undefined for an EXEC with the wrong number of arguments.
    if (request.text(0).toLowerCase() === "exec") this.transaction.unwatch();
    // A command that the ACL denies does not need the flag, because permissions are checked before slots.
    home.setFlag(ClientFlag.AnySlots, rule !== undefined && !home.denies(rule, request));
    home.run(request);
    if (!home.client.closed) home.setFlag(ClientFlag.AnySlots, false);
  }

  private travelsWithOthers(rule: Rule, request: Request): boolean {
    const { place } = rule;
    if (crossesUnnoticed(rule, request)) return false;
    if (place === Place.Blocking) return !mayBlock(rule, request);
    return place === Place.Owner || place === Place.Split || place === Place.Script;
  }

  private forward(rule: Rule, request: Request): boolean {
    const { pipeline, turns } = this;
    const { node, shards, counts, calls } = this.asker.parts;
    if (rule.place === Place.Split && needsSplit(rule, request)) {
      turns.addParts(split(rule, request.kept(), turns, node.clock.nowMs()));
      counts.forwarded++;
      return true;
    }
    const key = firstKeyOf(rule, request);
    const slot = key === 0 ? shards.anySlot : request.slotOf(key);
    const call = calls.take(request, slot, rule.writes);
    if (rule.place === Place.Blocking && mayBlock(rule, request))
      call.renew = renewalOf(rule, request, node.clock);
    const { first, last, movable } = rule.row.range;
    if (key > 0 && first === last && !movable) {
      call.keyStart = request.startOf(key);
      call.keyEnd = request.endOf(key);
    }
    if (rule.place === Place.Script) {
      if (!pipeline.hasOnlyCallsTo(shards.ownerOf(slot))) return false;
      call.scripts = scriptOf(node, rule, request);
      // Do not wrap the script in a transaction here: EXEC would cancel the client's WATCH.
      if (this.transaction.isWatching) call.guard = "probe";
      else call.guard = guardOf(this.asker, (this.home.flags & ClientFlag.Restricted) !== 0);
    }
    counts.forwarded++;
    pipeline.add(call);
    return true;
  }

  private startAlone(rule: Rule, request: Request): void {
    const { asker, home, turns, transaction } = this;
    const { row, place } = rule;
    const refusal = refusalOf(rule, request);
    if (refusal !== undefined) this.reply(errorBytes(refusal));
    else if (place === Place.Spanning || spansByArguments(rule, request)) {
      asker.parts.counts.forwarded++;
      turns.await(span(asker, rule, request), row.fullName.startsWith("wait"));
    } else if (place === Place.Subscription) this.subscribe(rule, request);
    else if (row.fullName === "watch") turns.await(transaction.watchKeys(request), false);
    else if (runsAtHome(rule)) {
      if (row.fullName === "unwatch" || row.fullName === "reset") transaction.unwatch();
      const elsewhere = row.fullName === "client|unblock" ? unblock(asker, request) : undefined;
      if (elsewhere === undefined) home.run(request);
      else turns.await(elsewhere, false);
    } else {
      const blocks = place === Place.Blocking && mayBlock(rule, request);
      this.forward(rule, request);
      if (blocks) turns.await(Promise.resolve(undefined), true);
    }
  }

  private reply(bytes: Uint8Array): void {
    this.turns.output(bytes, 0, bytes.length);
  }

  /** Handles a command that arrives while the client is in a MULTI block. */
  private queue(rule: Rule, request: Request): void {
    const { home, transaction } = this;
    const name = rule.row.fullName;
    if (name === "watch") this.reply(errorBytes("ERR WATCH inside MULTI is not allowed"));
    else if (name === "exec" && transaction.isForwarded && !this.isDoomed) {
      // These flags make the local EXEC end the transaction without running it and without replying.
      home.setFlag(ClientFlag.DirtyCas, true);
      home.setFlag(ClientFlag.ReplySkip, true);
      this.asker.parts.counts.forwarded++;
      this.turns.await(transaction.run(), false);
      home.run(request);
    } else if (["exec", "discard", "reset", "multi", "quit"].includes(name)) {
      if (name !== "multi") transaction.unwatch();
      home.run(request);
    } else this.addToTransaction(rule, request);
  }

  private get isDoomed(): boolean {
    return (this.home.flags & ClientFlag.DirtyExec) !== 0;
  }

  private addToTransaction(rule: Rule, request: Request): void {
    const { home } = this;
    const refusal = refusalOf(rule, request) ?? this.transaction.add(rule, request);
    if (refusal !== undefined) {
      home.setFlag(ClientFlag.DirtyExec, true);
      this.reply(errorBytes(refusal));
    } else if (!runsAtHome(rule)) this.reply(queued);
    else {
      const kind = topicKinds[rule.row.fullName];
      if (kind !== undefined) this.addFeeds(kind, request);
      home.run(request);
    }
  }

  /**
   * Handles a subscription command. The client receives its confirmation only after the other nodes involved have
   * answered.
   */
  private subscribe(rule: Rule, request: Request): void {
    const { publisher } = this.asker.parts.node;
    const { client } = this.home;
    const kept = request.kept();
    const names = kept.words().slice(1).map(latin1Text);
    const kind = topicKinds[rule.row.fullName];
    const refusal = kind && publisher.refusalOf(client, kind, names);
    if (refusal !== undefined) {
      this.reply(errorBytes(refusal));
      return;
    }
    const confirm = (): undefined => {
      if (client.closed) return;
      // Shard channels bypass the engine, which would require the channel's slot to belong to this node.
      if (kind === "shardChannel")
        for (const name of names) publisher.subscribe(client, kind, name);
      else if (kind !== undefined) this.home.run(kept);
      else if (names.length === 0) publisher.unsubscribeAll(client, "shardChannel");
      else for (const name of names) publisher.unsubscribe(client, "shardChannel", name);
    };
    const added = kind === undefined ? undefined : this.addFeeds(kind, kept);
    if (added === undefined) confirm();
    else this.turns.await(added.then(confirm), false);
  }

  private addFeeds(kind: TopicKind, request: Request): Promise<unknown> | undefined {
    const names = request.words().slice(1).map(latin1Text);
    const needed = names.filter((name) => needsFeed(kind, name));
    return needed.length === 0 ? undefined : this.turns.feeds.add(kind, needed);
  }
}

function refusalOf(rule: Rule, request: Request): string | undefined {
  const { row, place } = rule;
  if (crossesUnnoticed(rule, request)) return crossSlotText;
  const tracks = row.fullName === "client|tracking" && request.text(2).toLowerCase() === "on";
  if (place !== Place.Refused && !tracks) return undefined;
  return `ERR '${row.fullName}' is not available on the plain port while the cluster has several shards`;
}
