/**
 * Writes `nodes.conf`, the last known state of the cluster: one line per node (`node-line.ts`), then `vars currentEpoch
 * N lastVoteEpoch N`. The format is that of clusterSaveConfig of Redis 7.0, so each server can load the other's file.
 * `nodes-conf-read.ts` reads it.
 */

import { latin1 } from "../../base/bytes/bytes.ts";
import { NodeFlag } from "../bus/message.ts";
import { type VoterList, voterListText } from "../bus/voter-list.ts";
import { type HardState, hardStateText } from "../durable/status.ts";
import { type NodeRecord, nodeLine } from "./node-line.ts";

/**
 * Whose data set a replica holds (`held-data.ts`). `current`: that of its primary. `older`: that of its shard, from
 * before this node became the primary. `foreign`: that of another shard, a part of its own, or none.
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
  lastVoteEpoch: number;
  /** Only for a replica. Undefined means `current`. */
  heldData?: HeldData;
  /** Only for a replica: its append-only file has followed its primary (`own-file.ts`). */
  fileFollows?: true;
  /** "" or undefined: the node's own ID. */
  shardId?: string;
  /** The replication ID that our replicas were told last (`hand-over.ts`). "" or undefined: none. */
  sharedHistory?: string;
  /** In a site: how far the data went when that ID was recorded. */
  sharedOffset?: number;
  /** This file was found to be old (`old-file.ts`), and the node has not served since. */
  wasSetBack?: true;
  /** The epoch in which this node last took over. 0 or undefined: never. */
  wonEpoch?: number;
  /** Who votes in a cluster of one shard (`listing.ts`). */
  voterList?: VoterList;
  /** Only in the durable mode. */
  hardState?: HardState;
  /** First and last of the slots whose keys are copies that a migration has left. The core does not use them. */
  copiedSlots?: readonly (readonly [number, number])[];
  /** The core does not use these two. See `ComparisonRecord` in `src/replication/comparison/core.ts`. */
  repairedMs?: number | undefined;
  isDisputed?: boolean | undefined;
  /** What the node notes about its data files. The core does not use it (`src/persistence/file-record.ts`). */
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
  if (config.shardId) text += ` shardId ${config.shardId}`;
  if (config.sharedHistory) text += ` sharedHistory ${config.sharedHistory}`;
  if (config.sharedOffset) text += ` sharedOffset ${config.sharedOffset}`;
  if (config.isDisputed) text += " dataDisputed 1";
  if (config.wasSetBack) text += " wasSetBack 1";
  if (config.repairedMs) text += ` repairedAt ${config.repairedMs}`;
  if (config.wonEpoch) text += ` wonEpoch ${config.wonEpoch}`;
  if (config.voterList) text += ` voters ${voterListText(config.voterList)}`;
  if (config.hardState) text += ` durable ${hardStateText(config.hardState)}`;
  if (config.copiedSlots?.length) {
    text += ` copiedSlots ${config.copiedSlots.map((range) => range.join("-")).join(",")}`;
  }
  for (const [name, value] of Object.entries(config.fileVariables ?? {}))
    text += ` ${name} ${value}`;
  const witnesses = config.nodes.filter((node) => (node.flags & NodeFlag.witness) !== 0);
  if (witnesses.length > 0) text += ` witnesses ${witnesses.map(({ id }) => id).join(",")}`;
  text += "\n";
  return latin1(text);
}
