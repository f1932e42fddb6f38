/**
 * The events that the shell passes to the cluster core. Each event is handled completely before the next one.
 *
 * Before each `tick` and each `messages`, the shell reports `replication` if those facts have changed since the last
 * report. The offset may change with every write, so in practice it reports them each time. Offsets are part of every
 * message header and decide elections. A settled node needs no such report before published messages.
 */

import type { Death } from "../base/redis/deaths.ts";
import type { DurablePlan } from "../base/redis/votes.ts";
import { type BusMessage, isPublish, type PublishBody } from "./bus/message.ts";
import type { ShortPing } from "./bus/short-ping.ts";
import type { Position } from "./durable/status.ts";
import type { LinkId, RequestId } from "./effects.ts";
import type { ClusterOptions } from "./options.ts";

/** Facts of the replication core that elections need. */
export interface ReplicationFacts {
  /** Bytes: a primary's own replication offset, or the offset that a replica has processed. */
  readonly offset: number;
  /** Names the history to which `offset` belongs. See `historyTagOf`. */
  readonly historyTag?: number;
  /**
   * While a replica's link to its primary is online: when the primary last sent anything. Otherwise: when the link was
   * lost. Milliseconds of the same clock as `nowMs`. 0: the link was never online, so the age of our data is unknown
   * (`failover/own-file.ts`).
   */
  readonly lastContactMs: number;
  /** True on a replica that is synchronized with the primary that it was last told to replicate. */
  readonly linkUp: boolean;
  /** The data set is being loaded from disk. */
  readonly loading: boolean;
  /**
   * If this replica knows that it is missing some of its primary's data, the reason for that. It can be set even while
   * the link is up.
   */
  readonly missingData?: string | undefined;
  /**
   * True if a data comparison has found that this replica differs from the majority of the copies, so that any other
   * replica should be elected first.
   */
  readonly isOutvoted?: boolean;
  /** True if the append-only file is enabled and holds the node's current data. */
  readonly hasCurrentFile?: boolean;
  /**
   * The replication offset at the end of the append-only file that was loaded at startup. Undefined if none was loaded.
   */
  readonly loadedOffset?: number | undefined;
  /**
   * For a restarted replica that has only the data from its file: the offset from which it would continue if it were
   * promoted.
   */
  readonly fileOffset?: number | undefined;
  /**
   * In durable mode: the position at which the append-only file ends, if no write has arrived since (see
   * `View.lastMarker`).
   */
  readonly lastMarker?: Position | undefined;
}

/** The CLUSTER subcommands that change state. Texts are the client's arguments, unchanged. */
export type AdminCommand =
  /** MEET ip port [bus-port]. */
  | {
      readonly kind: "meet";
      readonly ip: string;
      readonly port: string;
      readonly busPort: string | null;
    }
  | { readonly kind: "forget"; readonly nodeId: string }
  /** CLUSTER REPLICATE. `dbEmpty` is true if this node has no keys. */
  | { readonly kind: "replicate"; readonly nodeId: string; readonly dbEmpty: boolean }
  | { readonly kind: "failover"; readonly mode: "normal" | "force" | "takeover" }
  /** CLUSTER FAILOVER LOSE-DATA, which lets a durable shard continue although confirmed writes may be lost. */
  | { readonly kind: "acceptLoss" }
  | { readonly kind: "replicateNoOne" }
  | { readonly kind: "reset"; readonly hard: boolean; readonly dbEmpty: boolean }
  /** ADDSLOTS / DELSLOTS: one or more slot numbers as text. */
  | { readonly kind: "addSlots"; readonly slots: readonly string[] }
  | { readonly kind: "delSlots"; readonly slots: readonly string[] }
  /** ADDSLOTSRANGE / DELSLOTSRANGE: pairs of start and end, at least one pair. */
  | { readonly kind: "addSlotsRange"; readonly bounds: readonly string[] }
  | { readonly kind: "delSlotsRange"; readonly bounds: readonly string[] }
  | { readonly kind: "flushSlots"; readonly dbEmpty: boolean }
  /**
   * SETSLOT slot action [node]: `action` is everything after the slot, `keysInSlot` the number of keys in the slot.
   * `informsReplicas`: the client waits until the replicas of this node know the slot's owner.
   */
  | {
      readonly kind: "setSlot";
      readonly slot: string;
      readonly action: readonly string[];
      readonly keysInSlot: number;
      readonly informsReplicas?: boolean;
    }
  /**
   * Take ownership of these slots. The source of their migration has sent all their data, and accepts no more writes to
   * them.
   */
  | { readonly kind: "takeSlots"; readonly slots: readonly number[] }
  /** The target of a migration failed after we offered it our slots. Raise our config epoch, so that we keep them. */
  | { readonly kind: "keepSlots" }
  /** Delete our keys in these slots. They are only copies, because the slots' owner has all of the keys. */
  | { readonly kind: "dropSlots"; readonly slots: readonly number[] }
  | { readonly kind: "setConfigEpoch"; readonly epoch: string }
  | { readonly kind: "bumpEpoch" }
  /** BUMPEPOCH OUTRANK: take a config epoch far above any that unreachable nodes can have. Each call raises it. */
  | { readonly kind: "outrank" }
  | { readonly kind: "saveConfig" };

export type ClusterEvent =
  /** The first event. Its effects pass the loaded or newly created state to the engine and to the disk. */
  | { readonly kind: "start" }
  /** Sent every 100 ms, or as much later as `ClusterCore.tickSlackMs` allows. */
  | { readonly kind: "tick" }
  /** The process was stopped for longer than the node timeout. Sent before any other event after that. */
  | { readonly kind: "stalled" }
  /**
   * The lease to accept writes has expired (`ClusterCore.leaseEndMs`). The shell sends this before it runs any further
   * client command.
   */
  | { readonly kind: "leaseEnded" }
  /** A link requested by `openLink` is connected. The addresses are those of the socket. */
  | {
      readonly kind: "linkOpened";
      readonly linkId: LinkId;
      readonly localIp: string;
      readonly remoteIp: string;
    }
  /** A peer has connected to our bus port. The shell has chosen a new negative linkId. */
  | {
      readonly kind: "inboundOpened";
      readonly linkId: LinkId;
      readonly localIp: string;
      readonly remoteIp: string;
    }
  /** A link has ended: the connection failed or was closed, or the peer sent bytes that are not the bus protocol. */
  | { readonly kind: "linkClosed"; readonly linkId: LinkId; readonly reason: string }
  /**
   * The messages that one read from a link has delivered, decoded. Their changes are saved once, before any reply to
   * them is sent.
   */
  | {
      readonly kind: "messages";
      readonly linkId: LinkId;
      readonly messages: readonly BusMessage[];
    }
  /**
   * A short ping has arrived. The event includes our own replication offset, so a settled node with working replication
   * needs no `replication` event before it.
   */
  | {
      readonly kind: "shortPing";
      readonly linkId: LinkId;
      readonly ping: ShortPing;
      readonly ownOffset: number;
    }
  /**
   * The unsent bytes of a link exceed `cluster-link-sendbuf-limit`. The shell counts them, and sends this event only
   * when the limit is not 0. The core closes the link and counts it for CLUSTER INFO.
   */
  | { readonly kind: "sendBufferExceeded"; readonly linkId: LinkId; readonly bytes: number }
  | { readonly kind: "replication"; readonly facts: ReplicationFacts }
  /** Our primary has told us the ID of our shard. */
  | { readonly kind: "shardId"; readonly shardId: string }
  /**
   * Instructions from the box that manages this node in a site. `voterIds` are the voters that the boxes have named
   * (`electorate/choose.ts`). `isUnfit` means that replicas on other boxes should be elected first.
   */
  | {
      readonly kind: "site";
      readonly voterIds: readonly string[] | null;
      /** True if the voters stay in force, also across a restart, until the box names others. */
      readonly keepsVoters?: boolean | undefined;
      readonly isUnfit: boolean;
      /** True if our box has the only vote. */
      readonly isSoleVoter?: boolean | undefined;
      /** True if our box has the only vote, and no other box with data answers. */
      readonly isAlone?: boolean | undefined;
    }
  /** What the boxes of a site want the member list of the durable mode to become. */
  | { readonly kind: "durablePlan"; readonly plan: DurablePlan }
  /** The site has been switched to asynchronous writes. */
  | { readonly kind: "durableEnded" }
  /**
   * What the boxes of a site know about missing nodes: the primaries whose processes have ended (`failover/death.ts`),
   * and the nodes whose boxes are silent (`failover/silence.ts`).
   */
  | {
      readonly kind: "absences";
      readonly deaths: readonly Death[];
      readonly silentNodeIds: readonly string[];
    }
  /** Directives have changed (CONFIG SET). `options` has all of them. */
  | { readonly kind: "configured"; readonly options: ClusterOptions }
  /**
   * The data set was loaded from disk; these slots have keys. We become the owner of those that are unassigned, and
   * mark those of other nodes as importing.
   */
  | {
      readonly kind: "dataLoaded";
      readonly slotsWithKeys: readonly number[];
      readonly hasLostData?: boolean;
      /** What is wrong with the files, if they match no state of this node's data. */
      readonly damage?: string | undefined;
    }
  /** An operator has restored the data files, so our replicas' earlier data must not be treated as newer than ours. */
  | { readonly kind: "dataRestored" }
  /** This primary has told a replica the ID of its replication history. */
  | {
      readonly kind: "historyShared";
      readonly replid: string;
      readonly offset?: number;
      /** The address of the replica, if it is known. */
      readonly replica?: string | undefined;
    }
  /** This primary has lost its last writes in a restart, and a replica that still has them is asking to synchronize. */
  | {
      readonly kind: "replicaAhead";
      /** How far the replica is ahead. Undefined if its history is not the one that our files end in. */
      readonly leadBytes?: number | undefined;
    }
  /** This primary hands over, and has refused to synchronize the replica with this address. */
  | { readonly kind: "replicaRefused"; readonly replica: string }
  /** Clients have sent PUBLISH (for all nodes) or SPUBLISH (for the nodes of our shard). */
  | { readonly kind: "publish"; readonly body: PublishBody }
  /** Send a module message to one node, or to all (null). */
  | {
      readonly kind: "sendModule";
      readonly targetId: string | null;
      readonly moduleId: bigint;
      readonly type: number;
      readonly payload: Uint8Array;
    }
  /** CONFIG RESETSTAT: resets the message counters. */
  | { readonly kind: "resetStats" }
  /** The process is about to shut down normally, and the state is saved. */
  | { readonly kind: "shutdown" }
  | { readonly kind: "admin"; readonly requestId: RequestId; readonly command: AdminCommand };

export function areSameFacts(left: ReplicationFacts, right: ReplicationFacts): boolean {
  return (
    left.offset === right.offset &&
    left.historyTag === right.historyTag &&
    left.lastContactMs === right.lastContactMs &&
    left.linkUp === right.linkUp &&
    left.loading === right.loading &&
    left.hasCurrentFile === right.hasCurrentFile &&
    left.loadedOffset === right.loadedOffset &&
    left.fileOffset === right.fileOffset &&
    left.isOutvoted === right.isOutvoted &&
    left.lastMarker === right.lastMarker &&
    left.missingData === right.missingData
  );
}

/** Returns true if the event only carries published messages, to this node or from it. */
export function isPublication(event: ClusterEvent): boolean {
  if (event.kind !== "messages") return event.kind === "publish";
  return event.messages.every(({ body }) => isPublish(body));
}
