/**
 * The I/O interfaces that `ClusterRuntime` depends on: the sockets of the cluster bus, and the storage of nodes.conf.
 */
import type { BusMessage } from "../../cluster/bus/message.ts";
import type { ShortPing } from "../../cluster/bus/short-ping.ts";
import type { LinkId } from "../../cluster/effects.ts";
import type { ClusterConfig } from "../../cluster/file/nodes-conf.ts";
import type { StoredFile } from "../../persistence/file-sum.ts";

/** Events of the cluster bus. */
export interface BusEvents {
  onLinkOpened(linkId: LinkId, localIp: string, remoteIp: string): void;
  onInboundOpened(linkId: LinkId, localIp: string, remoteIp: string): void;
  onLinkClosed(linkId: LinkId, reason: string): void;
  /** Called with all messages of one read. */
  onMessages(linkId: LinkId, messages: readonly BusMessage[]): void;
  onShortPing(linkId: LinkId, ping: ShortPing): void;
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
  sendShortPing(linkId: LinkId, ping: ShortPing): void;
  /**
   * Receives and sends pending bus messages immediately. Called during a long-running script. `isAlone` says that the
   * event loop has not served its sockets.
   */
  serveNow(isAlone?: boolean): void;
  closeLink(linkId: LinkId): void;
  close(): void;
}

/** nodes.conf; implemented in `src/io/files/cluster-file.ts`. */
export interface ClusterStore {
  /** Returns the reason if saving fails. With `durable`, the data is on disk when this returns. */
  save(config: ClusterConfig, durable: boolean): string | undefined;
  /** Completes pending writes to disk in the background. */
  syncLater(): void;
  /** Describes the saved nodes.conf for the periodic file check. Undefined while the file's content is not known. */
  readonly storedFile: StoredFile | undefined;
  /** Rewrites a damaged nodes.conf with the content that was last saved. */
  renew(): void;
  close(): void;
}
