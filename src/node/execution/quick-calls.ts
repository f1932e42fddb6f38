import { ClientFlag, Frame } from "../../../assembly/abi.ts";
import { Command, CommandFlag } from "../../../assembly/command-ids.ts";
import { latin1 } from "../../base/bytes/bytes.ts";
import { slowlogArgumentsMax } from "../../base/limits.ts";
import { memoize } from "../../base/memoize.ts";
import type { ReplyValue } from "../../base/redis/reply.ts";
import type { CommandRow } from "../../commands/row.ts";
import type { Client } from "../clients/client.ts";
import { commandBytes } from "../clients/registry.ts";
import { type ScriptRun, writtenReply } from "../scripts/script-run.ts";
import type { LoggedCommand } from "../stats/command-log.ts";
import type { HostCommandStat } from "../stats/command-stats.ts";
import type { Diagnostics } from "../stats/diagnostics.ts";
import type { ExecutionParts, Router } from "./parts.ts";
import { publishCurrent } from "./publish.ts";
import type { Replies } from "./replies.ts";
import { listenerCountsReply } from "./subscription-counts.ts";
import { sampleEvery, type Timing, timedCallsMin } from "./timing.ts";
import { requestBytesMax } from "./yielded-command.ts";

/**
 * A fast path for frequent, cheap host commands (PUBLISH, PUBSUB NUMSUB, and EVAL and its variants). They run without
 * allocating the objects that other host commands need.
 */
export class QuickCalls {
  /** Runs the current REPLCONF if it is a frequent one without a reply. Returns false otherwise. */
  runReplconf: ((client: Client) => boolean) | undefined;
  private readonly diagnostics: Diagnostics;
  /** Its PUBLISH has a handler of its own. */
  private readonly isSentinel: boolean;

  constructor(
    private readonly node: ExecutionParts,
    private readonly timing: Timing,
    private readonly replies: Replies,
  ) {
    this.diagnostics = node.diagnostics;
    this.isSentinel = node.configuration.mode === "sentinel";
  }

  /** Returns false when the current command is none of these, or needs the general path. */
  run(client: Client, router: Router | undefined): boolean {
    const { engine } = this.node;
    const id = engine.frameWord(Frame.CommandId);
    if (engine.arguments.count > manyArguments) this.node.system.expectLoad?.();
    if (id === Command.ReplConf) return this.replconf(client);
    const isScript = id >= Command.Eval && id <= Command.FCall_Ro;
    const publishes = id === Command.Publish || id === Command.SPublish;
    if (!isScript && !publishes && id !== Command.PubSub) return false;
    if (this.node.monitors.isActive || this.diagnostics.slotUsage.isEnabled) return false;
    if (id !== Command.PubSub && this.mayBeLarge()) return false;
    const repliedBefore = this.replies.totalBytes(client);
    if (!this.runById(client, id, router)) return false;
    const replyBytes = this.replies.totalBytes(client) - repliedBefore;
    if (replyBytes >= this.diagnostics.largeReplies.threshold)
      this.logLargeReply(client, id, replyBytes);
    return true;
  }

  /** Returns true if the request may belong in COMMANDLOG. The general path measures it exactly. */
  private mayBeLarge(): boolean {
    return requestBytesMax(this.node.engine) >= this.diagnostics.largeRequests.threshold;
  }

  private logIfLarge(client: Client): void {
    const { engine, clock } = this.node;
    const { largeRequests } = this.diagnostics;
    const bytes = commandBytes(engine.arguments.count, (index) => engine.arguments.lengthOf(index));
    if (bytes < largeRequests.threshold) return;
    largeRequests.add(client, clock.nowMs(), bytes, this.loggedCommand(false));
  }

  private logLargeReply(client: Client, id: Command, bytes: number): void {
    const { clock } = this.node;
    const { largeReplies } = this.diagnostics;
    const isScript = id !== Command.PubSub && id !== Command.Publish && id !== Command.SPublish;
    largeReplies.add(client, clock.nowMs(), bytes, this.loggedCommand(isScript));
  }

  private loggedCommand(isScript: boolean): LoggedCommand {
    const { engine, scripts } = this.node;
    const script = isScript ? scripts.last : undefined;
    if (script?.argv !== undefined) return { argv: script.argv, count: script.argumentCount };
    const countMax = Math.max(slowlogArgumentsMax, this.diagnostics.slowlog.limits.argumentsMax);
    return { argv: engine.arguments.copies(countMax), count: engine.arguments.count };
  }

  private runById(client: Client, id: Command, router: Router | undefined): boolean {
    if (id === Command.PubSub) return this.countListeners(client);
    if (id >= Command.Eval && id <= Command.FCall_Ro) return this.runScript(client, id);
    return this.publish(client, id === Command.SPublish, router);
  }

  private isPlain(client: Client, special = 0): boolean {
    const silent = ClientFlag.ReplyOff | ClientFlag.ReplySkip;
    return (this.node.engine.clientFlags(client.handle) & (special | silent)) === 0;
  }

  /** Runs PUBSUB NUMSUB and SHARDNUMSUB, which may ask for many channels at once. */
  private countListeners(client: Client): boolean {
    const { engine, publisher } = this.node;
    if (engine.arguments.count < 2 || !this.isPlain(client, ClientFlag.Executing)) return false;
    const word = engine.arguments.lengthOf(1) > 11 ? "" : engine.arguments.text(1).toLowerCase();
    if (word !== "numsub" && word !== "shardnumsub") return false;
    const startedMs = this.node.clock.monotonicMs();
    const topics = word === "numsub" ? publisher.channels : publisher.shardChannels;
    if (engine.eventsLength > 0) this.replies.takeEvents();
    client.hostCommand = `pubsub|${word}`;
    if (!engine.replies.append(listenerCountsReply(engine, topics))) this.node.clients.drop(client);
    this.measure(client, this.diagnostics.commandStats.of(client.hostCommand), 1, startedMs);
    if (this.mayBeLarge()) this.logIfLarge(client);
    return true;
  }

  private replconf(client: Client): boolean {
    if (client.kind !== "replica" && client.kind !== "master") return false;
    const startedMs = this.timing.beginHost(client);
    if (this.node.engine.eventsLength > 0) this.replies.takeEvents();
    if (this.runReplconf?.(client) !== true) return false;
    client.hostCommand = "replconf";
    this.measure(client, this.diagnostics.commandStats.of("replconf"), 1, startedMs);
    return true;
  }

  private publish(client: Client, sharded: boolean, router: Router | undefined): boolean {
    if (this.isSentinel || !this.isPlain(client, ClientFlag.Executing)) return false;
    const { node } = this;
    const { engine } = node;
    const name = sharded ? "spublish" : "publish";
    const stat = this.diagnostics.commandStats.of(name);
    if (engine.eventsLength > 0) this.replies.takeEvents();
    client.hostCommand = name;
    for (;;) {
      const weight = this.weightOf(stat.calls);
      const startedMs = weight === 0 ? 0 : node.clock.monotonicMs();
      const receivers = publishCurrent(node, router, client, sharded);
      if (!client.closed && !engine.replies.append(integerReply(receivers)))
        node.clients.drop(client);
      this.measure(client, stat, weight, startedMs);
      // A measured call ends the run, so that the end of the turn is noticed.
      if (weight !== 0 || client.closed || !this.mayRepeat(receivers)) return true;
      if (!engine.repeat(client.handle, repeatedBytesMax)) return true;
      node.clients.call.chunkCommands++;
    }
  }

  /** Returns true if a run of short messages takes little time, and none of it can belong in COMMANDLOG. */
  private mayRepeat(receivers: number): boolean {
    const { largeRequests, largeReplies } = this.diagnostics;
    if (this.node.publisher.isReleaseDue) return false;
    if (receivers + this.node.publisher.patterns.size > repeatedReceiversMax) return false;
    return Math.min(largeRequests.threshold, largeReplies.threshold) > repeatedBytesMax;
  }

  /** Runs a script or function that is known. */
  private runScript(client: Client, id: Command): boolean {
    const { node } = this;
    const { engine } = node;
    const keyCount = this.keyCount();
    if (keyCount === undefined || !this.isPlain(client)) return false;
    const startedMs = this.timing.beginHost(client);
    if (engine.eventsLength > 0) this.replies.takeEvents();
    const row = node.commands.rowOf(id) as CommandRow;
    client.hostCommand = row.fullName;
    // A transaction has one time from beginning to end.
    const isInExec = engine.frameWord(Frame.InsideExec) === 1;
    const nowMs = isInExec ? node.clients.call.nowMs : node.clock.wallMs(startedMs);
    const readsOnly = (row.flags & CommandFlag.ReadOnly) !== 0;
    const run = node.scripts.begin({ client, keyCount, readsOnly, nowMs, startedMs });
    const reply = this.runKnown(id, run);
    if (reply === undefined) return false;
    if (reply !== writtenReply) this.replies.addReply(client, reply, row);
    this.measure(client, this.diagnostics.commandStats.of(row.fullName), 1, startedMs, true);
    return true;
  }

  private runKnown(id: Command, run: ScriptRun): ReplyValue | undefined {
    const { engine, scripts, libraries } = this.node;
    const text = engine.arguments.latin1(1);
    if (id === Command.FCall || id === Command.FCall_Ro) {
      const called = libraries.find(text);
      return called && libraries.run(called, run);
    }
    const isText = id === Command.Eval || id === Command.Eval_Ro;
    const script = isText ? scripts.findText(text) : scripts.find(text);
    return script && scripts.run(script, run);
  }

  /** Reads the number of a script's keys; undefined if it is wrong. */
  private keyCount(): number | undefined {
    const { engine } = this.node;
    const from = engine.arguments.addressOf(2);
    const end = from + engine.arguments.lengthOf(2);
    let count: number | undefined;
    for (let at = from; at < end; at++) {
      const digit = (engine.memory.bytes[at] as number) - 0x30;
      if (digit < 0 || digit > 9 || count === 0) return undefined;
      count = (count ?? 0) * 10 + digit;
      if (count > engine.arguments.count - 3) return undefined;
    }
    return count;
  }

  /** Returns how many calls the measurement of this one represents; 0 if it is not measured. */
  private weightOf(calls: number): number {
    if (calls < timedCallsMin) return 1;
    if (this.timing.measuresAll) return 1;
    return calls % sampleEvery === 0 ? sampleEvery : 0;
  }

  private measure(
    client: Client,
    stat: HostCommandStat,
    weight: number,
    startedMs: number,
    isScript = false,
  ): void {
    stat.calls++;
    if (weight === 0) return;
    const { node, timing } = this;
    const { engine } = node;
    timing.hostEndedMs = node.clock.monotonicMs();
    const elapsed = (timing.hostEndedMs - startedMs) * 1000;
    stat.microseconds += elapsed * weight;
    this.diagnostics.stats.commandMicroseconds += elapsed * weight;
    if (this.diagnostics.tracksLatency) stat.latency.add(elapsed, weight);
    timing.noteLatency(node.commands.rowOf(engine.frameWord(Frame.CommandId)), elapsed);
    if (!timing.isSlow(elapsed)) return;
    const { argv, count } = this.loggedCommand(isScript);
    timing.logSlow(client, elapsed, argv, count);
  }
}

/** With more arguments than this, a single host command is worth compiling its code. */
const manyArguments = 5000;

/** Bounds for each PUBLISH of a run, in which the clock is not read: its bytes, and its receivers and patterns. */
const repeatedBytesMax = 4096;
const repeatedReceiversMax = 64;

const smallIntegerReply = memoize((value: number) => latin1(`:${value}\r\n`));

function integerReply(value: number): Uint8Array {
  return value < 128 ? smallIntegerReply(value) : latin1(`:${value}\r\n`);
}
