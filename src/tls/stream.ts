/**
 * Runs TLS over one socket: passes bytes between the socket and the TLS session, and buffers output that the socket
 * cannot accept yet.
 */

import { type ByteWriter, SendQueue } from "../base/bytes/send-queue.ts";
import { tlsUnsentBytesMax, tlsWriteBytesMax } from "../base/limits.ts";
import type { InputSpace, OpenSession, TlsSession, TlsSessionEvents } from "./session.ts";

/** The socket that carries the encrypted bytes. */
export interface Transport extends ByteWriter {
  pause(): void;
  resume(): void;
  end(): void;
}

export interface TlsStreamEvents extends Pick<TlsSessionEvents, "directInput" | "onDirectInput"> {
  onEstablished(): void;
  /** The bytes are valid only during the call. */
  onData(bytes: Uint8Array): void;
  onDrain(): void;
  /** Called before the socket is closed because of an error of TLS. */
  onFault(reason: string): void;
  /** Called when the peer has ended the session: the last moment to write. */
  onPeerEnd?(): void;
}

/** The owner of the socket calls `begin`, and then `receive`, `onTransportDrain` and `onTransportClose`. */
export class TlsStream implements TlsSessionEvents {
  isEstablished = false;
  private readonly session: TlsSession;
  private readonly unsent = new SendQueue();
  private isSessionFull = false;
  private isPaused = false;
  private isAborted = false;
  /** `ending`: the session is closing. `flushing`: it is closed, and the socket closes when all is sent. */
  private state: "open" | "ending" | "flushing" | "closed" = "open";

  constructor(
    open: OpenSession,
    private readonly transport: Transport,
    private readonly events: TlsStreamEvents,
  ) {
    this.session = open(this);
  }

  begin(): void {
    this.session.begin();
  }

  peerCertificate(): Uint8Array | undefined {
    return this.session.peerCertificate();
  }

  get canWrite(): boolean {
    return (
      this.isEstablished && this.state === "open" && this.unsent.bytes === 0 && !this.isSessionFull
    );
  }

  /** Returns how many bytes were accepted. The rest must be written again after `onDrain`. */
  write(bytes: Uint8Array, offset = 0, length = bytes.length): number {
    let taken = 0;
    while (taken < length && this.canWrite) {
      const piece = Math.min(length - taken, tlsWriteBytesMax);
      this.isSessionFull = !this.session.send(bytes, offset + taken, piece);
      taken += piece;
    }
    return taken;
  }

  pause(): void {
    this.isPaused = true;
    this.transport.pause();
  }

  resume(): void {
    this.isPaused = false;
    this.transport.resume();
  }

  /** Closes the socket when it has accepted all bytes. */
  end(): void {
    if (this.state !== "open") return;
    this.state = "ending";
    this.session.close(() => {
      if (this.state !== "ending") return;
      this.state = "flushing";
      this.closeIfDone();
    });
  }

  /** Closes the socket, even if the peer does not read. */
  abort(): void {
    this.isAborted = true;
    this.end();
    this.closeIfDone();
  }

  private closeIfDone(): void {
    if (this.state !== "flushing" || (this.unsent.bytes > 0 && !this.isAborted)) return;
    this.onTransportClose();
    this.transport.end();
  }

  // Events of the socket.

  receive(bytes: Uint8Array): void {
    if (this.state === "open") this.session.receive(bytes);
  }

  onTransportDrain(): void {
    if (this.unsent.bytes === 0) return;
    this.unsent.flush(this.transport);
    if (this.canWrite) this.events.onDrain();
    else this.closeIfDone();
  }

  onTransportClose(): void {
    const wasOpen = this.state === "open";
    this.state = "closed";
    this.unsent.clear();
    if (wasOpen) this.session.close(() => undefined);
  }

  // Events of the session.

  onEstablished(): void {
    this.isEstablished = true;
    this.events.onEstablished();
  }

  onPlaintext(bytes: Uint8Array): void {
    if (this.state === "open") this.events.onData(bytes);
  }

  directInput(): InputSpace | undefined {
    return this.events.directInput?.();
  }

  onDirectInput(length: number): void {
    if (this.state === "open") this.events.onDirectInput?.(length);
  }

  onCiphertext(bytes: Uint8Array, length: number): void {
    if (this.state === "closed") return;
    const { unsent } = this;
    const taken = unsent.bytes === 0 ? Math.max(0, this.transport.write(bytes, 0, length)) : 0;
    if (taken === length) return;
    unsent.addCopy(bytes, taken, length - taken);
    if (unsent.bytes > tlsUnsentBytesMax)
      this.onSessionEnd("the peer does not read the data sent to it");
  }

  onSessionDrain(): void {
    this.isSessionFull = false;
    if (this.canWrite) this.events.onDrain();
  }

  onSessionEnd(fault?: string): void {
    if (this.state !== "open") return;
    if (fault === undefined) this.events.onPeerEnd?.();
    else this.events.onFault(fault);
    // A reader that has paused still has input to process. It will find the end of the socket after that.
    if (fault !== undefined || !this.isPaused) this.abort();
  }
}
