/**
 * The Sentinel core: the protocol of one sentinel as a pure state machine. `driver.ts` passes it an event and the time,
 * and it returns effects. After each event, the affected group (a primary and its replicas) is advanced as far as
 * possible, so a failover never has to wait for the next tick.
 * Source: Redis's documentation, "High availability with Redis Sentinel".
 */
import { unreachable } from "../base/assert.ts";
import type { Prng } from "../base/prng.ts";
import type { Reply } from "../resp/reply.ts";
import { runCommand } from "./commands/commands.ts";
import { Context, type LinkOwner } from "./context.ts";
import type { Effect, Purpose, SentinelEvent } from "./events.ts";
import {
  askPeers,
  checkAgreement,
  onAnswer,
  standIfNeeded,
  withdraw,
} from "./failover/election.ts";
import { checkRestart } from "./failover/emptied.ts";
import { advanceFailover, onFailoverReply } from "./failover/failover.ts";
import { dropTwins, instancesOf, reconnect, serversOf } from "./groups.ts";
import { onScriptEnded, runScripts } from "./scripts.ts";
import type { Group, State } from "./state.ts";
import { checkDisputes } from "./watch/disputes.ts";
import { onHello, sendHelloIfDue } from "./watch/hello.ts";
import {
  askInfoIfDue,
  checkDown,
  keepLinks,
  noteRefusal,
  onOpened,
  onPong,
} from "./watch/links.ts";
import { isAtRest } from "./watch/rest.ts";
import { correctReplica, onInfo, onReplicaOfReply } from "./watch/roles.ts";

export class SentinelCore {
  /** For reading, and for loading the file before the first event. */
  readonly context: Context;
  private lastTickMs = 0;
  private saveFailedMs = 0;

  constructor(state: State, random: Prng, nowMs: number, isExecutable: (path: string) => boolean) {
    this.context = new Context(state, random, isExecutable);
    this.context.nowMs = nowMs;
  }

  /** `nowMs` is monotonic, and far above 0. */
  handle(event: SentinelEvent, nowMs: number): Effect[] {
    const { context } = this;
    context.nowMs = nowMs;
    this.checkTilt(event.type === "tick");
    const group = this.dispatch(event);
    if (group !== undefined && context.state.groups.get(group.name) === group) act(context, group);
    if (context.state.scripts.length > 0) runScripts(context);
    return context.takeEffects();
  }

  /** Returns the group that may have something to do now. */
  private dispatch(event: SentinelEvent): Group | undefined {
    const { context } = this;
    const { state } = context;
    const owner = "link" in event ? context.links.get(event.link) : undefined;
    if (owner !== undefined) owner.wire.heardMs = context.nowMs;
    switch (event.type) {
      case "tick":
        this.tick();
        return undefined;
      case "opened":
        if (owner !== undefined) onOpened(context, owner, event.localIp, event.remoteIp);
        return owner?.group;
      case "lost":
        if (owner === undefined) return undefined;
        context.forgetLink(owner.wire);
        if (owner.wire === owner.instance.contact)
          owner.instance.contact.silentSinceMs ||= context.nowMs;
        return undefined;
      case "reply":
        return owner && onReply(context, owner, event.purpose, event.reply);
      case "hello": {
        const epoch = state.currentEpoch;
        const group = onHello(context, event.text);
        // Nearly all hellos say nothing new.
        return group?.primary.helloSentMs === 0 || state.currentEpoch !== epoch ? group : undefined;
      }
      case "resolved":
        if (event.ip !== "") onResolved(context, event.name, event.ip);
        return undefined;
      case "command":
        return runCommand(context, event.words);
      case "options":
        if (event.options.password !== state.options.password)
          for (const { peers } of state.groups.values()) reconnect(context, peers);
        state.options = event.options;
        return undefined;
      case "saveFailed":
        context.isUnsaved = true;
        this.saveFailedMs = context.nowMs;
        for (const group of state.groups.values()) withdraw(group);
        return undefined;
      case "scriptStarted":
        for (const job of state.scripts) if (job.id === event.id) job.pid = event.pid;
        return undefined;
      case "scriptEnded":
        onScriptEnded(context, event.id, event.code, event.signal);
        return undefined;
      default:
        return unreachable(event);
    }
  }

  private tick(): void {
    const { context } = this;
    if (context.isUnsaved && context.nowMs - this.saveFailedMs >= context.state.periods.ping)
      context.save();
    for (const group of context.state.groups.values()) {
      if (isAtRest(context, group)) continue;
      for (const instance of instancesOf(group)) keepLinks(context, group, instance);
      act(context, group);
    }
  }

  /** After the process has stood still, all others seem silent. It then only watches for a while (TILT). */
  private checkTilt(isTick: boolean): void {
    const { context, lastTickMs } = this;
    const { state, nowMs } = context;
    const hasStalled =
      lastTickMs !== 0 && (nowMs < lastTickMs || nowMs - lastTickMs > state.periods.tiltTrigger);
    if (isTick || hasStalled) this.lastTickMs = nowMs;
    if (hasStalled) {
      state.tiltSinceMs = nowMs;
      context.announce("warning", "+tilt", "#tilt mode entered");
    } else if (context.isTilted && nowMs - state.tiltSinceMs >= state.periods.tiltPeriod) {
      state.tiltSinceMs = 0;
      context.announce("warning", "-tilt", "#tilt mode exited");
    }
  }
}

/** In the order of cause and effect, so that one event can lead from a silent primary to the request for votes. */
function act(context: Context, group: Group): void {
  if (!context.isTilted) {
    checkRestart(context, group);
    for (const instance of instancesOf(group)) checkDown(context, group, instance);
    checkDisputes(context, group);
    checkAgreement(context, group);
    if (!context.isUnsaved) standIfNeeded(context, group);
    advanceFailover(context, group);
    askPeers(context, group);
  }
  for (const instance of instancesOf(group)) sendHelloIfDue(context, group, instance);
  if (!context.isTilted)
    for (const replica of group.replicas) correctReplica(context, group, replica);
  for (const server of serversOf(group)) askInfoIfDue(context, group, server);
}

function onReply(
  context: Context,
  owner: LinkOwner,
  purpose: Purpose,
  reply: Reply,
): Group | undefined {
  const { wire, group, instance } = owner;
  wire.pending--;
  if (purpose.kind === "hello") wire.awaitsHello = false;
  if (purpose.kind === "ping") onPong(context, owner, reply);
  else if (purpose.kind === "login" && reply.type === "error")
    noteRefusal(context, group, instance, reply.text);
  else if (purpose.kind === "hello" && reply.text.startsWith("NOPERM"))
    noteRefusal(context, group, instance, reply.text);
  else if (purpose.kind === "ask") {
    const asking = context.state.groups.get(purpose.group);
    const peer = asking?.peers.find(({ contact }) => contact === wire);
    if (peer !== undefined) onAnswer(context, peer, purpose.epoch, reply);
    return asking;
  } else if (instance.kind === "server" && purpose.kind !== "hello" && purpose.kind !== "other") {
    if (purpose.kind === "info") onInfo(context, group, instance, reply);
    if (purpose.kind === "replicaof") onReplicaOfReply(context, group, instance, reply);
    if (purpose.kind === "failover") onFailoverReply(context, group, reply);
    return group;
  }
  return undefined;
}

function onResolved(context: Context, name: string, ip: string): void {
  const { names, groups } = context.state;
  const isNew = context.ipOf(name) === "";
  names.set(name.toLowerCase(), { ip, askedMs: context.nowMs });
  if (!isNew) return;
  for (const group of groups.values()) {
    // A replica of this name was left out.
    group.primary.infoWantedMs = context.nowMs;
    if (group.failover === undefined) dropTwins(context, group);
  }
}
