/** The base class for the transport of in-process clients, which have no socket. */
import type { ClientLink } from "./client.ts";

/** The addresses that CLIENT LIST shows. */
export type LinkEnds = Pick<ClientLink, "remoteAddress" | "localAddress">;

export const noEnds: LinkEnds = { remoteAddress: "", localAddress: "" };

/**
 * The base of all links whose replies stay in this process: those of HTTP, of the proxy to its own node, and of the
 * node's own clients. A subclass says where the replies go, and what happens when the node closes the client.
 */
export abstract class SocketlessLink<Peer extends LinkEnds = LinkEnds> implements ClientLink {
  readonly unixSocket = false;
  readonly pendingCount = 0;

  constructor(public peer: Peer) {}

  abstract send(memory: Uint8Array, offset: number, length: number): void;

  abstract destroy(): void;

  get remoteAddress(): string {
    return this.peer.remoteAddress;
  }

  get localAddress(): string {
    return this.peer.localAddress;
  }

  get fileDescriptor(): number {
    return -1;
  }

  get pendingBytes(): number {
    return 0;
  }

  /** Only replicas are offered bytes, and none of these clients can become one. */
  offer(): number {
    return 0;
  }

  /** There is no socket to stop reading. Whoever feeds such a client must limit the input itself. */
  pauseReading(): void {}

  resumeReading(): void {}

  closeAfterSending(): void {
    this.destroy();
  }
}
