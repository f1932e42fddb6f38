/**
 * Decides whether this node is settled, which means that its cluster is healthy and nothing has changed for a node
 * timeout. A settled node needs only one tick a second (`tick.ts`), and uses short pings (`short-pings.ts`).
 *
 * Only a tick can make a node settled. Every event, message and effect ends that state at once, unless it is listed
 * here as routine. So a new kind of change cannot go unnoticed because someone forgot to add it to a list.
 */
import { type MessageBody, NodeFlag } from "../bus/message.ts";
import type { ClusterContext } from "../context.ts";
import type { ClusterEffect } from "../effects.ts";
import type { ClusterEvent } from "../events.ts";
import { promptPongMsMax, settledNodesMax, settleMsMin } from "../limits.ts";
import type { ClusterNode } from "../state.ts";

const routineMessages: ReadonlySet<MessageBody["type"]> = new Set([
  "ping",
  "pong",
  "publish",
  "publishShard",
  "module",
]);

export function isRoutineEvent(context: ClusterContext, event: ClusterEvent): boolean {
  switch (event.kind) {
    case "tick":
    case "shortPing":
    case "publish":
    case "sendModule":
      return true;
    case "replication":
      return !event.facts.loading && (event.facts.linkUp || context.myself.isPrimary);
    case "messages":
      return event.messages.every(
        ({ body, currentEpoch, state }) =>
          routineMessages.has(body.type) &&
          state === "ok" &&
          currentEpoch === context.state.currentEpoch,
      );
    default:
      return false;
  }
}

export function isRoutineEffect(effect: ClusterEffect): boolean {
  switch (effect.kind) {
    case "sendShortPing":
    case "deliverPublish":
    case "deliverModule":
      return true;
    case "send":
      return routineMessages.has(effect.message.body.type);
    case "log":
      return effect.level === "debug";
    default:
      return false;
  }
}

/**
 * Marks the node as settled once it has been healthy and unchanged for long enough, or as unsettled if it is not
 * healthy. Called at the start of each tick.
 */
export function updateSettled(context: ClusterContext): void {
  const { nowMs, options, unsettledMs } = context;
  if (!isHealthy(context)) context.unsettle();
  else if (nowMs - unsettledMs > Math.max(options.nodeTimeoutMs, settleMsMin))
    context.isSettled = true;
}

function isHealthy({ state, myself, manual, facts, site, nowMs }: ClusterContext): boolean {
  const { nodeList, durable } = state;
  if (site === null && nodeList.length > settledNodesMax) return false;
  if (state.state !== "ok" || state.heldData !== "current" || manual.endMs !== 0) return false;
  if (facts.loading || (!facts.linkUp && myself.isReplica)) return false;
  if (durable?.service === "waiting" || durable?.service === "refusing") return false;
  if (durable?.core.isChanging) return false;
  for (const node of nodeList) if (node !== myself && !isPeerHealthy(node, nowMs)) return false;
  return true;
}

const troubleFlags = NodeFlag.handshake | NodeFlag.noAddress | NodeFlag.pfail | NodeFlag.fail;

function isPeerHealthy(node: ClusterNode, nowMs: number): boolean {
  if ((node.flags & troubleFlags) !== 0 || node.failReports.size > 0) return false;
  if (node.link?.open !== true || node.inboundLink === null) return false;
  return node.pingSentMs === 0 || nowMs - node.pingSentMs <= promptPongMsMax;
}

/**
 * Records a full or short pong. A slow pong makes this node unsettled, so that on a slow link it keeps renewing its
 * lease at the shorter interval.
 */
export function notePong(context: ClusterContext, node: ClusterNode): void {
  const { nowMs } = context;
  node.pongReceivedMs = nowMs;
  if (node.pingSentMs === 0) return;
  if (nowMs - node.pingSentMs > promptPongMsMax) context.unsettle();
  node.answeredMs = node.isPingOutdated ? 0 : node.pingSentMs;
  node.isPingOutdated = false;
  node.pingSentMs = 0;
}
