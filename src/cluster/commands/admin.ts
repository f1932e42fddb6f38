/** The CLUSTER subcommands that change state, with the replies of Redis 7.0's clusterCommand. */

import { unreachable } from "../../base/assert.ts";
import { parseInteger } from "../../base/text/integer.ts";
import { NodeFlag } from "../bus/message.ts";
import { type ClusterContext, noElection } from "../context.ts";
import { isNeededMember } from "../durable/homes.ts";
import { Durable } from "../durable/state.ts";
import { newHardState } from "../durable/status.ts";
import { betterCopy } from "../durable/trouble.ts";
import type { AdminReply, RequestId } from "../effects.ts";
import { chooseElectorate } from "../electorate/choose.ts";
import type { AdminCommand } from "../events.ts";
import { acceptOwnFiles, refusesOwnFiles } from "../failover/bad-files.ts";
import { replacePrimary } from "../failover/election.ts";
import { dropList } from "../failover/listing.ts";
import { resetManualFailover } from "../failover/manual-failover.ts";
import { reachableVoters } from "../failover/voters.ts";
import {
  blacklistMs,
  busPortIncrement,
  durableLeaveMs,
  manualFailoverTimeoutMs,
} from "../limits.ts";
import { broadcastPong } from "../membership/gossip.ts";
import { startHandshake } from "../membership/handshake.ts";
import { deleteNode, forgetNode } from "../membership/members.ts";
import { becomePrimary, setPrimary } from "../membership/roles.ts";
import {
  bumpEpochWithoutConsensus,
  outbidUnheardClaim,
  outrankLostNodes,
} from "../slots/epochs.ts";
import { leapTerm } from "../slots/leap.ts";
import {
  changeSlotRanges,
  changeSlots,
  dropSlots,
  flushSlots,
  keepsSlotsText,
  okReply,
  refuse,
  setSlot,
  takeSlots,
} from "./admin-slots.ts";

export function onAdmin(
  context: ClusterContext,
  requestId: RequestId,
  command: AdminCommand,
): void {
  context.addOutgoingEffect({ kind: "reply", requestId, reply: run(context, command) });
}

function run(context: ClusterContext, command: AdminCommand): AdminReply {
  const dropsSlots = ["delSlots", "delSlotsRange", "flushSlots"].includes(command.kind);
  if (dropsSlots && context.electorate.mode === "members")
    return refuse(keepsSlotsText(context.site !== null));
  switch (command.kind) {
    case "meet":
      return meet(context, command);
    case "forget":
      return forget(context, command.nodeId);
    case "replicate":
      return replicateNode(context, command.nodeId, command.dbEmpty);
    case "replicateNoOne":
      return replicateNoOne(context);
    case "failover":
      return failover(context, command.mode);
    case "acceptLoss":
      return acceptLoss(context);
    case "reset":
      return reset(context, command.hard, command.dbEmpty);
    case "addSlots":
      return changeSlots(context, command.slots, "add");
    case "delSlots":
      return changeSlots(context, command.slots, "delete");
    case "addSlotsRange":
      return changeSlotRanges(context, command.bounds, "add");
    case "delSlotsRange":
      return changeSlotRanges(context, command.bounds, "delete");
    case "flushSlots":
      return flushSlots(context, command.dbEmpty);
    case "setSlot":
      return setSlot(context, command);
    case "keepSlots":
      outbidUnheardClaim(context, "The target of a migration");
      return okReply;
    case "dropSlots":
      return dropSlots(context, command.slots);
    case "takeSlots":
      return takeSlots(context, command.slots);
    case "setConfigEpoch":
      return setConfigEpoch(context, command.epoch);
    case "bumpEpoch": {
      const word = bumpEpochWithoutConsensus(context) ? "BUMPED" : "STILL";
      return { kind: "ok", text: `${word} ${context.myself.configEpoch}` };
    }
    case "outrank":
      outrankLostNodes(context);
      return { kind: "ok", text: `BUMPED ${context.myself.configEpoch}` };
    case "saveConfig":
      context.due.save = true;
      context.due.durable = true;
      return okReply;
    default:
      return unreachable(command);
  }
}

function meet(
  context: ClusterContext,
  { ip, port, busPort }: Extract<AdminCommand, { kind: "meet" }>,
): AdminReply {
  const base = parseInteger(port);
  if (base === undefined) return refuse(`Invalid TCP base port specified: ${port}`);
  const bus = busPort === null ? base + BigInt(busPortIncrement) : parseInteger(busPort);
  if (bus === undefined) return refuse(`Invalid TCP bus port specified: ${busPort}`);
  if (!startHandshake(context, ip, Number(base), Number(bus))) {
    return refuse(`Invalid node address specified: ${ip}:${port}`);
  }
  return okReply;
}

function forget(context: ClusterContext, nodeId: string): AdminReply {
  const { state, myself } = context;
  const node = state.find(nodeId);
  // The node may be gone already because a peer has passed on its own CLUSTER FORGET. That is not an error.
  if (node === null && state.blacklist.has(nodeId)) return okReply;
  if (node === null) return refuse(`Unknown node ${nodeId}`);
  if (node === myself) return refuse("I tried hard but I can't forget myself...");
  if (myself.isReplica && myself.primary === node) return refuse("Can't forget my master!");
  forgetNode(context, node);
  broadcastPong(context, "all", { forgotten: [{ nodeId, seconds: blacklistMs / 1000 }] });
  return okReply;
}

function replicateNode(context: ClusterContext, nodeId: string, dbEmpty: boolean): AdminReply {
  const { state, myself } = context;
  const node = state.find(nodeId);
  if (node === null) return refuse(`Unknown node ${nodeId}`);
  if (node === myself) return refuse("Can't replicate myself");
  if (node.isReplica) return refuse("I can only replicate a master, not a replica.");
  if (node.is(NodeFlag.witness))
    return refuse("The node is a witness: it has no data to replicate.");
  if (myself.is(NodeFlag.witness))
    return refuse("This node is a witness: it holds no data, so it cannot become a replica.");
  if (myself.isPrimary && (myself.slotCount !== 0 || !dbEmpty)) {
    return refuse("To set a master the node must be empty and without assigned slots.");
  }
  const { durable } = state;
  if (
    durable !== null &&
    durable.shards.homeOf(node) !== durable.core &&
    isNeededMember(state, durable)
  )
    return askToLeave(context, durable);
  if (node !== myself.primary) dropList(context);
  setPrimary(context, node);
  return okReply;
}

/** CLUSTER REPLICATE NO ONE of Valkey 9.0: a replica becomes an empty primary, in a shard of its own. */
function replicateNoOne(context: ClusterContext): AdminReply {
  if (context.myself.isPrimary) return okReply;
  const { durable } = context.state;
  if (durable !== null && isNeededMember(context.state, durable))
    return askToLeave(context, durable);
  durable?.core.onEmptied();
  context.log("notice", "Leaving the shard to become an empty primary (user request).");
  leaveShard(context);
  resetManualFailover(context);
  broadcastPong(context, "all");
  return okReply;
}

function askToLeave({ nowMs }: ClusterContext, durable: Durable): AdminReply {
  durable.leavesUntilMs = nowMs + durableLeaveMs;
  const text =
    "TRYAGAIN This replica has a durable copy. It can leave the shard only when enough other nodes have one. " +
    "Add a replica if needed, then try again";
  return { kind: "error", text };
}

/** Turns this replica into an empty primary with a new shard ID. The remaining nodes keep the old shard ID. */
function leaveShard(context: ClusterContext): void {
  context.saveBeforeEmptying();
  context.state.shardId = context.makeNodeId();
  dropList(context);
  becomePrimary(context);
  context.addLocalEffect({ kind: "flushData" });
  context.due.save = true;
}

function failover(context: ClusterContext, mode: "normal" | "force" | "takeover"): AdminReply {
  const { myself, manual, nowMs } = context;
  const { primary } = myself;
  if (myself.isPrimary) return refuse("You should send CLUSTER FAILOVER to a replica");
  if (primary === null) return refuse("I'm a replica but my master is unknown to me");
  if (mode === "normal" && (primary.isFailed || primary.link === null)) {
    return refuse("Master is down or failed, please use CLUSTER FAILOVER FORCE");
  }
  if (context.state.durable?.core.needsReload) return refuse(reloadText);
  // A replica with incomplete data refuses only a normal failover. With FORCE or TAKEOVER, the operator has decided
  // that there is no better copy.
  const { missingData } = context.facts;
  if (mode === "normal" && missingData !== undefined) {
    return refuse(
      `This replica lacks data: ${missingData}. Use CLUSTER FAILOVER FORCE to promote it anyway`,
    );
  }
  resetManualFailover(context);
  manual.endMs = nowMs + manualFailoverTimeoutMs;
  // Reset the election, so that this command need not wait for an earlier attempt to time out.
  context.election = noElection();
  if (mode === "takeover") {
    // TAKEOVER asks for no votes. It is meant for operators who know that the majority of the primaries is lost.
    context.log("warning", "Taking over the master (user request).");
    if (isRecovery(context)) outrankLostNodes(context);
    else bumpEpochWithoutConsensus(context);
    replacePrimary(context, []);
    context.forcedCount++;
  } else if (mode === "force") {
    context.log("warning", "Forced failover user request accepted.");
    manual.canStart = true;
    context.due.failover = true;
  } else {
    context.log("warning", "Manual failover user request accepted.");
    if (primary.link !== null) context.send(primary.link, context.message({ type: "mfStart" }));
  }
  return okReply;
}

/**
 * Returns true if a takeover overrules a majority that may have held elections without us. In a cluster by hand,
 * TAKEOVER takes the next epoch as in Redis, because programs send it without asking an operator.
 */
function isRecovery(context: ClusterContext): boolean {
  if (context.state.durable?.core.acceptsLoss) return true;
  return context.site !== null && reachableVoters(context).length < context.electorate.quorum;
}

const reloadText =
  "This node has its data only in its files, not in memory. Restart it to load them, then try again";

/**
 * Handles CLUSTER FAILOVER LOSE-DATA. In durable mode, it is the only way to elect a leader that may be missing
 * confirmed writes. In other sites, it lets a primary serve the files that it refuses.
 */
function acceptLoss(context: ClusterContext): AdminReply {
  const { state, myself } = context;
  const core = state.durable?.core;
  if (refusesOwnFiles(context)) {
    acceptOwnFiles(context);
    return okReply;
  }
  if (!core?.memberIds.length)
    return refuse("LOSE-DATA applies only to a shard with durable writes");
  if ((myself.primary ?? myself).slotCount === 0) return refuse("This node belongs to no shard");
  if (core.mayElect)
    return refuse("LOSE-DATA is not needed: a majority of the durable nodes is up with its data");
  if (core.needsReload) return refuse(reloadText);
  const better = betterCopy(state, core);
  if (better !== undefined)
    return refuse(
      `${better} has a better copy of the data. Send the command there, or stop that node`,
    );
  context.log(
    "warning",
    "Continuing with this node's data, which may lack confirmed writes (user request).",
  );
  core.acceptsLoss = true;
  if (myself.isPrimary) {
    outrankLostNodes(context);
    context.forcedCount++;
  }
  const reply = myself.isPrimary ? okReply : failover(context, "takeover");
  core.lossTermMin = leapTerm(core.hardState.term, myself.configEpoch);
  return reply;
}

function reset(context: ClusterContext, hard: boolean, dbEmpty: boolean): AdminReply {
  const { state, myself } = context;
  if (myself.isPrimary && !dbEmpty) {
    return refuse("CLUSTER RESET can't be called with master nodes containing keys");
  }
  if (myself.isReplica) leaveShard(context);
  else if (state.shardId !== "") state.shardId = context.makeNodeId();
  dropList(context);
  state.closeAllSlots();
  resetManualFailover(context);
  for (const node of [...state.nodes.values()]) {
    state.unassignAll(node);
    if (node !== myself) deleteNode(context, node);
  }
  // In durable mode even a soft reset creates a new node ID, because a node that has forgotten its votes must not vote
  // again under the same ID.
  if (hard || state.durable !== null) {
    state.currentEpoch = 0;
    myself.configEpoch = 0;
    state.lastVoteEpoch = 0;
    state.wonEpoch = 0;
    context.log("warning", "configEpoch set to 0 via CLUSTER RESET HARD");
    state.rename(myself, context.makeNodeId());
    context.log("warning", `Node hard reset, now I'm ${myself.id}`);
  }
  if (state.durable !== null) {
    state.durable = new Durable(myself.id, newHardState);
    state.durable.core.onEmptied();
    chooseElectorate(context);
    context.addLocalEffect({ kind: "durableChanged" });
  }
  context.due.save = true;
  context.due.updateHealth = true;
  return okReply;
}

function setConfigEpoch(context: ClusterContext, text: string): AdminReply {
  const { state, myself } = context;
  const epoch = parseInteger(text);
  if (epoch === undefined || epoch > BigInt(Number.MAX_SAFE_INTEGER)) {
    return refuse("value is not an integer or out of range");
  }
  if (epoch < 0n) return refuse(`Invalid config epoch specified: ${epoch}`);
  if (state.nodes.size > 1) {
    return refuse(
      "The user can assign a config epoch only when the node does not know any other node.",
    );
  }
  if (myself.configEpoch !== 0) return refuse("Node config epoch is already non-zero");
  myself.configEpoch = Number(epoch);
  state.currentEpoch = Math.max(state.currentEpoch, myself.configEpoch);
  context.log("warning", `configEpoch set to ${epoch} via CLUSTER SET-CONFIG-EPOCH`);
  context.due.save = true;
  context.due.updateHealth = true;
  return okReply;
}
