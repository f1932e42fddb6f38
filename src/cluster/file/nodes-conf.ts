/**
 * Writes `nodes.conf`, the last known state of the cluster: one line per node (`node-line.ts`), then `vars currentEpoch
 * N lastVoteEpoch N`. The format is that of clusterSaveConfig of Redis 7.0, so each server can load the other's file.
 * `nodes-conf-read.ts` reads it.
 */

import { latin1 } from "../../base/bytes.ts";
import { NodeFlag } from "../bus/message.ts";
import { type VoterList, voterListText } from "../bus/voter-list.ts";
import { type Ledger, ledgerText } from "../durable/standing.ts";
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
  /** The epoch in which this node last took over. 0 or undefined: never. */
  wonEpoch?: number;
  /** Who votes in a cluster of one shard (`listing.ts`). */
  voterList?: VoterList;
  /** Only in the durable mode. */
  ledger?: Ledger;
  /** First and last of the slots whose keys are copies that a migration has left. The core does not use them. */
  copiedSlots?: readonly (readonly [number, number])[];
  /** The data files at an orderly stop, and the digest of restored ones. The core does not use them (`start-files.ts`). */
  stoppedWith?: StoppedFiles | undefined;
  restoredFrom?: string | undefined;
  /** Only in a site, beside `stoppedWith`. */
  stoppedFolder?: FolderPrint | undefined;
  stoppedFront?: FolderPrint | undefined;
  /** The files may lack writes of a replica: they did so at the last start, and the node has not served since. */
  stoppedInDoubt?: true | undefined;
}

/** Tells whether a part of the append-only file has shrunk while nobody has touched the rest of its folder. */
export interface FolderPrint {
  /** Hexadecimal digits that change with the folder, and with the files that must be untouched. */
  readonly stamp: string;
  /** The length of the part. */
  readonly bytes: number;
}

/** The digests of the RDB file and of the append-only file ("": none), and a time at which both were complete. */
export interface StoppedFiles {
  readonly rdb: string;
  readonly aof: string;
  readonly timeMs: number;
}

/** Returns what a variable of the `vars` line says about the data files. `name` is in lower case. */
export function fileVariable(name: string | undefined, text: string): Partial<ClusterConfig> {
  if (name === "restoredfrom" && /^[0-9a-f]+$/.test(text)) return { restoredFrom: text };
  const [, stamp, bytes] = /^([0-9a-f]+),(\d{1,15})$/.exec(text) ?? [];
  const print = stamp === undefined ? undefined : { stamp, bytes: Number(bytes) };
  if (print && name === "stoppedfolder") return { stoppedFolder: print };
  if (print && name === "stoppedfront") return { stoppedFront: print };
  if (name === "stoppedindoubt") return { stoppedInDoubt: true };
  const [, rdb = "", aof = "", time] = /^([0-9a-f]*),([0-9a-f]*),(\d{1,15})$/.exec(text) ?? [];
  if (name !== "stoppedwith" || time === undefined) return {};
  return { stoppedWith: { rdb, aof, timeMs: Number(time) } };
}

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
  if (config.wonEpoch) text += ` wonEpoch ${config.wonEpoch}`;
  if (config.voterList) text += ` voters ${voterListText(config.voterList)}`;
  if (config.ledger) text += ` durable ${ledgerText(config.ledger)}`;
  if (config.copiedSlots?.length) {
    text += ` copiedSlots ${config.copiedSlots.map((range) => range.join("-")).join(",")}`;
  }
  if (config.stoppedWith !== undefined) {
    const { rdb, aof, timeMs } = config.stoppedWith;
    text += ` stoppedWith ${rdb},${aof},${timeMs}`;
  }
  for (const name of ["stoppedFolder", "stoppedFront"] as const) {
    const print = config[name];
    if (print !== undefined) text += ` ${name} ${print.stamp},${print.bytes}`;
  }
  if (config.stoppedInDoubt) text += " stoppedInDoubt 1";
  if (config.restoredFrom !== undefined) text += ` restoredFrom ${config.restoredFrom}`;
  const witnesses = config.nodes.filter((node) => (node.flags & NodeFlag.witness) !== 0);
  if (witnesses.length > 0) text += ` witnesses ${witnesses.map(({ id }) => id).join(",")}`;
  text += "\n";
  return latin1(text);
}
