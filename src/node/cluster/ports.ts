/** Interfaces that the cluster uses: sockets, its file, replication. */
import type { BusMessage } from "../../cluster/bus/message.ts";
import type { ClusterQueries } from "../../cluster/commands/queries.ts";
import type { AdminReply, LinkId } from "../../cluster/effects.ts";
import type { AdminCommand } from "../../cluster/events.ts";
import type { ClusterConfig } from "../../cluster/file/nodes-conf.ts";
import type { SlotDeletions } from "../migration/slot-deletions.ts";
import type { Node } from "../node.ts";

/** Events of the cluster bus. */
export interface BusEvents {
  onLinkOpened(linkId: LinkId, localIp: string, remoteIp: string): void;
  onInboundOpened(linkId: LinkId, localIp: string, remoteIp: string): void;
  onLinkClosed(linkId: LinkId, reason: string): void;
  /** Called with all messages of one read. */
  onMessages(linkId: LinkId, messages: readonly BusMessage[]): void;
  onBadMessage(linkId: LinkId, reason: string): void;
  onSendBufferExceeded(linkId: LinkId, bytes: number): void;
  /** Returns `cluster-link-sendbuf-limit` in bytes; 0 if there is no limit. */
  sendBufferLimit(): number;
}

export interface LinkBuffers {
  readonly allocatedBytes: number;
  readonly usedBytes: number;
  readonly connected: boolean;
}

/** The sockets of the cluster bus; implemented in `src/io/net/cluster-bus.ts`. */
export interface ClusterBus {
  readonly heldBytes: number;
  buffersOf(linkId: LinkId): LinkBuffers;
  /** Finds the address of a host name. `done` gets undefined if it has none. */
  lookUp(name: string, done: (ip: string | undefined) => void): void;
  /** Opens a connection. `host` is an address or a name. */
  open(linkId: LinkId, host: string, port: number): void;
  send(linkId: LinkId, message: BusMessage): void;
  /** Receives and sends what is waiting, in the middle of a script that runs long. */
  serveNow(): void;
  closeLink(linkId: LinkId): void;
  close(): void;
}

/** nodes.conf; implemented in `src/io/files/cluster-file.ts`. */
export interface ClusterStore {
  /** Returns the reason if saving fails. With `durable`, the data is on disk when this returns. */
  save(config: ClusterConfig, durable: boolean): string | undefined;
  /** Completes pending writes to disk in the background. */
  syncLater(): void;
  close(): void;
}

/** The part of replication that the cluster uses. */
export interface ClusterReplication {
  /** Adds everything written so far to the replication stream, and returns the offset after it. */
  updateOffset(): number;
  /**
   * `Clock.steadyMs` of the last data from the primary, or of the moment when its link closed; 0 if
   * there was none.
   */
  readonly lastContactMs: number;
  /** True if the data is the primary's and its stream is being followed; false on a primary. */
  readonly linkUp: boolean;
  readonly loading: boolean;
  /** Why this replica knows that it lacks data of its primary. */
  readonly shortfall: string | undefined;
  /**
   * Starts to follow a primary. The node at the address must have this ID: an empty node that has replaced it does not
   * have its data.
   */
  startReplicating(primary: {
    readonly host: string;
    readonly port: number;
    readonly nodeId: string;
  }): void;
  becomePrimary(): void;
  /**
   * Stops (`paused`) or restarts the primary's PINGs to its replicas. During a manual failover writes are paused, and
   * the offset that the replica must reach must not change.
   */
  pausePings(paused: boolean): void;
}

/** The cluster side of this node, as migrations of slots use it; `ClusterRuntime` implements it. */
export interface SlotOwner {
  readonly node: Node;
  readonly core: { readonly queries: ClusterQueries };
  readonly slotDeletions: SlotDeletions;
  /** Runs a CLUSTER subcommand that changes state. */
  admin(command: AdminCommand): AdminReply;
  /** Writes these ranges to nodes.conf, if they have changed (`copies.ts`). */
  saveCopiedSlots(ranges: readonly (readonly [number, number])[]): void;
}
