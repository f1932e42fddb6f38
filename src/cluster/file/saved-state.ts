/** Converts the cluster state to the contents of nodes.conf and back. */

import { assert } from "../../base/assert.ts";
import { NodeFlag } from "../bus/message.ts";
import { Durable } from "../durable/state.ts";
import { ClusterNode, ClusterState } from "../state.ts";
import type { NodeRecord, SlotMove } from "./node-line.ts";
import type { ClusterConfig } from "./nodes-conf.ts";

/** The part of the context that records are made from. */
interface Source {
  readonly state: ClusterState;
  wallMs(timeMs: number): number;
}

export function toConfig(source: Source): ClusterConfig {
  const { state } = source;
  const nodes: NodeRecord[] = [];
  for (const node of state.nodes.values()) {
    if (!node.inHandshake) nodes.push(toRecord(source, node, node.port));
  }
  const { currentEpoch, lastVoteEpoch, heldData, shardId, sharedHistory, wonEpoch } = state;
  const config: ClusterConfig = {
    nodes,
    currentEpoch,
    lastVoteEpoch,
    heldData,
    shardId,
    sharedHistory,
    wonEpoch,
  };
  if (state.sharedOffset > 0) config.sharedOffset = state.sharedOffset;
  if (state.wasSetBack) config.wasSetBack = true;
  if (state.fileFollows) config.fileFollows = true;
  const lagging = state.nodeList.filter(({ lag }) => lag.neededOffset > 0);
  if (lagging.length > 0) config.lagging = lagging.map(({ id, lag }) => [id, lag.neededOffset]);
  if (state.voterList !== null) config.voterList = state.voterList;
  if (state.keepsBoxVoters && state.boxVoterIds !== null) config.boxVoterIds = state.boxVoterIds;
  if (state.durable?.shards.isDivided)
    config.otherHardStates = state.durable.shards.others.map(({ hardState }) => hardState);
  if (state.durable !== null) config.hardState = state.durable.core.hardState;
  else if (state.formerTerm > 0) config.formerTerm = state.formerTerm;
  return config;
}

/** Returns the record of one node. `port` is the client port to show. */
export function toRecord(source: Source, node: ClusterNode, port: number): NodeRecord {
  const { state } = source;
  const isMyself = node === state.myself;
  const moves = (map: ReadonlyMap<number, ClusterNode>): SlotMove[] =>
    isMyself ? [...map].map(([slot, { id }]) => ({ slot, nodeId: id })) : [];
  // A replica is shown with its primary's epoch.
  const { configEpoch } = node.isReplica ? (node.primary ?? node) : node;
  return {
    id: node.id,
    ip: node.ip,
    port,
    busPort: node.busPort,
    hostname: node.hostname,
    flags: node.flags,
    primaryId: node.primary?.id ?? "",
    pingSentMs: source.wallMs(node.pingSentMs),
    pongReceivedMs: source.wallMs(node.pongReceivedMs),
    configEpoch,
    connected: isMyself || node.link !== null,
    slots: node.slots,
    migrating: moves(state.migratingTo),
    importing: moves(state.importingFrom),
  };
}

/**
 * Creates the state from a parsed file. The parser guarantees that exactly one record is marked myself and that no slot
 * has two owners.
 */
export function fromConfig(config: ClusterConfig, nowMs: number): ClusterState {
  const own = config.nodes.find((record) => (record.flags & NodeFlag.myself) !== 0);
  assert(own !== undefined, "a configuration names its own node");
  const state = new ClusterState(fromRecord(own, nowMs));
  for (const record of config.nodes) if (record !== own) state.add(fromRecord(record, nowMs));
  for (const record of config.nodes) relate(state, record, nowMs);
  state.currentEpoch = config.currentEpoch;
  state.lastVoteEpoch = config.lastVoteEpoch;
  state.currentEpoch = state.maxEpoch;
  state.heldData = config.heldData ?? "current";
  state.fileFollows = config.fileFollows === true;
  for (const [id, offset] of config.lagging ?? []) {
    const node = state.find(id);
    if (node !== null) node.lag.neededOffset = offset;
  }
  state.wasSetBack = config.wasSetBack === true;
  state.wonEpoch = config.wonEpoch ?? 0;
  state.shardId = config.shardId ?? "";
  state.sharedOffset = config.sharedOffset ?? 0;
  state.sharedHistory = config.sharedHistory ?? "";
  state.voterList = config.voterList ?? null;
  state.boxVoterIds = config.boxVoterIds ?? null;
  state.keepsBoxVoters = config.boxVoterIds !== undefined;
  state.formerTerm = config.formerTerm ?? 0;
  if (config.hardState !== undefined)
    state.durable = new Durable(own.id, config.hardState, config.otherHardStates);
  // Assume that the nodes on the saved voter list still want to vote, until their messages say otherwise.
  const { primaryId = "", ids = [] } = config.voterList ?? {};
  for (const node of state.nodeList) {
    if (ids.includes(node.id)) node.stance = "asks";
    else if (node.id === primaryId) node.stance = "agrees";
  }
  return state;
}

function fromRecord(record: NodeRecord, nowMs: number): ClusterNode {
  const node = new ClusterNode(record.id, record.flags, nowMs);
  node.ip = record.ip;
  node.port = record.port;
  node.busPort = record.busPort;
  node.hostname = record.hostname;
  // Times from before the restart mean nothing now. Only whether a ping was unanswered still matters.
  if (record.pingSentMs !== 0) node.pingSentMs = nowMs;
  if (record.pongReceivedMs !== 0) node.pongReceivedMs = nowMs;
  const isReplica = node.isReplica && record.primaryId !== "";
  node.configEpoch = isReplica ? 0 : record.configEpoch;
  return node;
}

function relate(state: ClusterState, record: NodeRecord, nowMs: number): void {
  const node = findOrAdd(state, record.id, nowMs);
  if (node.isReplica && record.primaryId !== "" && record.primaryId !== record.id) {
    state.attachReplica(findOrAdd(state, record.primaryId, nowMs), node);
  }
  state.give(record.slots, node);
  for (const { slot, nodeId } of record.migrating) {
    state.setMigrating(slot, findOrAdd(state, nodeId, nowMs));
  }
  for (const { slot, nodeId } of record.importing) {
    state.setImporting(slot, findOrAdd(state, nodeId, nowMs));
  }
}

/** Returns the node with this ID. An unknown node is created without an address, which other nodes will report. */
function findOrAdd(state: ClusterState, id: string, nowMs: number): ClusterNode {
  const known = state.find(id);
  if (known !== null) return known;
  const node = new ClusterNode(id, NodeFlag.noAddress, nowMs);
  state.add(node);
  return node;
}
