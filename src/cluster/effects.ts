/**
 * The effects that the cluster core returns. Its shell, the code around the core, performs them.
 *
 * Effects are performed strictly in the order of the list, each one completed before the next begins. State is saved
 * before it is sent: the messages, replies and promotions that depend on a `saveConfig` come after it.
 *
 * Byte arrays in effects are never written to again, so the shell may keep them.
 */
import type { BusMessage, PublishBody } from "./bus/message.ts";
import type { ShortPing } from "./bus/short-ping.ts";
import type { ClusterConfig } from "./file/nodes-conf.ts";

/**
 * Identifies one TCP connection of the bus. Outbound links (we connected) have positive numbers, chosen by the core.
 * Inbound links (a peer connected) have negative numbers, chosen by the shell, which counts down. Numbers are never
 * reused, so events of a closed link are ignored.
 */
export type LinkId = number;

/** Chosen by the shell for each admin command and returned in its `reply`. */
export type RequestId = number;

/** The reply to an admin command: a status text, or an error text with its code (`ERR ...`). */
export type AdminReply =
  | { readonly kind: "ok"; readonly text: string }
  | { readonly kind: "error"; readonly text: string };

/** Which node serves a slot, seen from this node. `replicated`: the primary that we replicate. */
export type SlotOwner = "none" | "mine" | "replicated" | "other";

/** What the engine needs to serve or redirect the commands of one slot. */
export interface SlotState {
  readonly owner: SlotOwner;
  /**
   * We are migrating the slot to the node with this ID, and reply ASK for missing keys. Null: the slot is not
   * migrating.
   */
  readonly migratingTo: string | null;
  /**
   * We are importing the slot from the node with this ID, and serve it after ASKING. Null: the slot is not being
   * imported.
   */
  readonly importingFrom: string | null;
}

/** Neighbouring slots, 0 to 16383, with the same state. */
export interface SlotStateRange extends SlotState {
  readonly first: number;
  readonly last: number;
}

export type LogLevel = "debug" | "verbose" | "notice" | "warning";

/**
 * How safely nodes.conf must be saved before the next effect. `written`: the operating system has the data, so it
 * survives a crash of the process. `durable`: the file is fsynced. `vital`: the file is fsynced, and if that fails the
 * process must exit, because no later effect may happen.
 */
export type SaveNeed = "written" | "durable" | "vital";

export type ClusterEffect =
  /** Write the whole of nodes.conf. */
  | { readonly kind: "saveConfig"; readonly config: ClusterConfig; readonly need: SaveNeed }
  /** Connect to a peer's bus port. The shell reports `linkOpened` or `linkClosed` with this linkId. */
  | {
      readonly kind: "openLink";
      readonly linkId: LinkId;
      readonly nodeId: string;
      /** An IP address, or the hostname of a node that no longer responds at its address. */
      readonly host: string;
      readonly busPort: number;
    }
  /**
   * Close a connection of either direction at once. Unsent bytes are discarded. The shell need not report `linkClosed`;
   * it would be ignored.
   */
  | { readonly kind: "closeLink"; readonly linkId: LinkId }
  /**
   * Encode and queue one message. The messages of a link are sent in the order of their effects; while the link is
   * still connecting, they wait. A closed linkId is ignored.
   */
  | { readonly kind: "send"; readonly linkId: LinkId; readonly message: BusMessage }
  | { readonly kind: "sendShortPing"; readonly linkId: LinkId; readonly ping: ShortPing }
  /** Slots whose state has changed since the last such effect. The first one, after `start`, has all slots. */
  | { readonly kind: "slotsChanged"; readonly ranges: readonly SlotStateRange[] }
  /** `cluster_state`, which the engine needs for CLUSTERDOWN. Sent at `start` and on each change. */
  | { readonly kind: "stateChanged"; readonly state: "ok" | "fail" }
  /**
   * Replicate this node, as by REPLICAOF ip port. Sent again when its address changes. Without an address (ip "", port
   * 0), the link to the former primary is closed and none is opened until an address is known.
   */
  | {
      readonly kind: "replicate";
      readonly primaryId: string;
      readonly ip: string;
      readonly port: number;
    }
  /** Become a primary, as by REPLICAOF NO ONE, and keep the data and the replication offset. */
  | { readonly kind: "becomePrimary" }
  /**
   * Pause commands that write, for a manual failover, until `resumeWrites`. Expiry and eviction stop too, so that the
   * replication offset does not change.
   */
  | { readonly kind: "pauseWrites" }
  | { readonly kind: "resumeWrites" }
  /** Pause or resume commands that write, because this primary has lost or regained its lease (`failover/lease.ts`). */
  | { readonly kind: "leaseChanged"; readonly isLacking: boolean }
  /**
   * The durable-mode state has changed: the hard state, the leader, or whether writes are confirmed, delayed or
   * refused.
   */
  | { readonly kind: "durableChanged" }
  /** Delete the keys of slots that we lost. Some of the slots may have no keys. */
  | { readonly kind: "deleteSlotKeys"; readonly slots: readonly number[] }
  /** Delete all keys (CLUSTER RESET of a replica). */
  | { readonly kind: "flushData" }
  /** Deliver a peer's PUBLISH or SPUBLISH to local subscribers only. */
  | { readonly kind: "deliverPublish"; readonly body: PublishBody }
  /** A module message from a known peer. `moduleId` and `type` are passed on unchanged. */
  | {
      readonly kind: "deliverModule";
      readonly senderId: string;
      readonly moduleId: bigint;
      readonly type: number;
      readonly payload: Uint8Array;
    }
  /** Reply to the client that sent the admin command. The effects that the reply reports come before it. */
  | { readonly kind: "reply"; readonly requestId: RequestId; readonly reply: AdminReply }
  /** Write one log line. It has Redis's text where Redis logs the same event. */
  | { readonly kind: "log"; readonly level: LogLevel; readonly text: string };
