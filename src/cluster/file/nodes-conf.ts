/**
 * Writes `nodes.conf`, the last known state of the cluster: one line per node (`node-line.ts`), then `vars currentEpoch
 * N lastVoteEpoch N`. The format is that of clusterSaveConfig of Redis 7.0, so each server can load the other's file.
 * `nodes-conf-read.ts` reads it.
 */

import { latin1 } from "../../base/bytes/bytes.ts";
import { NodeFlag } from "../bus/message.ts";
import { type VoterList, voterListText } from "../bus/voter-list.ts";
import { type HardState, hardStateText, type Position } from "../durable/status.ts";
import { type NodeRecord, nodeLine } from "./node-line.ts";

/**
 * Whose data a replica holds (`held-data.ts`). `current`: its primary's data. `older`: its shard's data from before the
 * current primary took over. `foreign`: another shard's data, only part of its own shard's data, or none.
 */
export type HeldData = (typeof heldDataNames)[number];
const heldDataNames = ["current", "older", "foreign"] as const;

export function isHeldData(text: string): text is HeldData {
  return heldDataNames.includes(text as HeldData);
}

export interface ClusterConfig {
  /** Exactly one has `NodeFlag.myself`. Nodes in handshake are not written. */
  nodes: NodeRecord[];
  currentEpoch: number;
  /** For a node that has long been cut off: the Unix time at which its data was last known to be current. */
  currentMs?: number | undefined;
  lastVoteEpoch: number;
  /** Whose data this node holds, if it is a replica. Undefined means `current`. */
  heldData?: HeldData;
  /** Set on a replica whose append-only file has kept up with its primary's writes (`own-file.ts`). */
  fileFollows?: true;
  /** The replicas that are not current, with the offsets that they need in order to be elected (`saved-lag.ts`). */
  lagging?: readonly (readonly [id: string, offset: number])[];
  /** The ID of this node's shard. If it is "" or undefined, the node's own ID is used. */
  shardId?: string;
  /** The replication ID that our replicas were told last (`hand-over.ts`). "" or undefined: none. */
  sharedHistory?: string;
  /** In a site: our replication offset at the time when `sharedHistory` was recorded. */
  sharedOffset?: number;
  /** Set if this nodes.conf was found to be outdated (`old-file.ts`), and the node has not served clients since. */
  wasSetBack?: true;
  /** The epoch in which this node last took over. 0 or undefined: never. */
  wonEpoch?: number;
  /** Who votes in a cluster of one shard (`listing.ts`). */
  voterList?: VoterList;
  /** Who votes in a site whose boxes vote with any number of shards. */
  boxVoterIds?: readonly string[];
  /** See `ClusterState.formerTerm`. */
  formerTerm?: number;
  /** The node's Raft term, vote and member list. Present only in durable mode. */
  hardState?: HardState;
  /** The same for each durable shard of a site in which the node only votes. */
  otherHardStates?: readonly HardState[];
  /**
   * Ranges (first and last slot) in which our keys are only copies left over from a migration. The cluster core does
   * not use them.
   */
  copiedSlots?: readonly (readonly [number, number])[];
  /** The same for slots whose keys wait to be set aside (`src/node/cluster/lost-keys.ts`). */
  lostSlots?: readonly (readonly [number, number])[];
  /** The end of a durable write that is known to be confirmed (`src/node/durable/confirmed-mark.ts`). */
  confirmed?: Position | undefined;
  /**
   * This field and the next record the results of comparing data between the shard's nodes. The cluster core does not
   * use them; see `ComparisonRecord` in `src/replication/comparison/core.ts`.
   */
  repairedMs?: number | undefined;
  isDisputed?: boolean | undefined;
  /**
   * Variables that describe the node's data files at its last shutdown or restore (`src/persistence/file-record.ts`).
   * The cluster core does not use them.
   */
  fileVariables?: Readonly<Record<string, string>>;
}

export const fileVariablePattern = /^(?:stopped[A-Z]\w+|restoredFrom)$/;

/** Returns the contents of the whole file. */
export function serializeClusterConfig(config: ClusterConfig): Uint8Array {
  let text = "";
  for (const node of config.nodes) {
    if ((node.flags & NodeFlag.handshake) === 0) text += `${nodeLine(node)}\n`;
  }
  text += `vars currentEpoch ${config.currentEpoch} lastVoteEpoch ${config.lastVoteEpoch}`;
  // The next variables are Atoll's own and are written only if they are needed. Redis ignores them.
  if ((config.heldData ?? "current") !== "current") text += ` heldData ${config.heldData}`;
  if (config.fileFollows) text += " fileFollows 1";
  if (config.lagging) text += ` lagging ${config.lagging.map((each) => each.join(":")).join(",")}`;
  if (config.shardId) text += ` shardId ${config.shardId}`;
  if (config.sharedHistory) text += ` sharedHistory ${config.sharedHistory}`;
  if (config.sharedOffset) text += ` sharedOffset ${config.sharedOffset}`;
  if (config.isDisputed) text += " dataDisputed 1";
  if (config.wasSetBack) text += " wasSetBack 1";
  if (config.repairedMs) text += ` repairedAt ${config.repairedMs}`;
  if (config.currentMs) text += ` currentAt ${config.currentMs}`;
  if (config.wonEpoch) text += ` wonEpoch ${config.wonEpoch}`;
  if (config.voterList) text += ` voters ${voterListText(config.voterList)}`;
  if (config.boxVoterIds) text += ` boxVoters ${config.boxVoterIds.join(",")}`;
  if (config.hardState) text += ` durable ${hardStateText(config.hardState)}`;
  if (config.otherHardStates?.length)
    text += ` otherShards ${config.otherHardStates.map(hardStateText).join(";")}`;
  if (config.formerTerm) text += ` formerTerm ${config.formerTerm}`;
  if (config.copiedSlots?.length) {
    text += ` copiedSlots ${config.copiedSlots.map((range) => range.join("-")).join(",")}`;
  }
  if (config.lostSlots?.length)
    text += ` lostSlots ${config.lostSlots.map((range) => range.join("-")).join(",")}`;
  if (config.confirmed) text += ` confirmed ${config.confirmed.term}:${config.confirmed.offset}`;
  for (const [name, value] of Object.entries(config.fileVariables ?? {}))
    text += ` ${name} ${value}`;
  const witnesses = config.nodes.filter((node) => (node.flags & NodeFlag.witness) !== 0);
  if (witnesses.length > 0) text += ` witnesses ${witnesses.map(({ id }) => id).join(",")}`;
  text += "\n";
  return latin1(text);
}
