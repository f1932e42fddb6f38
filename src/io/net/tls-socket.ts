/** Adds TLS on top of a client's socket. */
import type { Pointer } from "bun:ffi";
import { tlsReadBytesMax } from "../../base/limits.ts";
import type { InputSpace, OpenSession } from "../../tls/session.ts";
import { TlsStream } from "../../tls/stream.ts";
import type { Outbox, OutboxSocket } from "../epoll/socket.ts";
import type { ClientSocket, ClientSocketEvents } from "./client-socket.ts";

/**
 * The buffer for incoming ciphertext. All sockets can share it, because a TLS session consumes all its input before any
 * other code runs.
 */
const ciphertext: InputSpace = {
  bytes: new Uint8Array(tlsReadBytesMax),
  offset: 0,
  lengthMax: tlsReadBytesMax,
};

interface TlsSocketModules {
  readonly openSession: OpenSession;
  /** Undefined in the runtime's loop. */
  readonly outbox: Outbox | undefined;
  onEstablished(): void;
  onFault(reason: string, isEstablished: boolean): void;
}

/**
 * A client's socket with TLS, between the real socket and the connection. Short replies wait in the outbox as
 * plaintext, so that several share one record, and so that they can still be discarded.
 */
export class TlsSocket implements ClientSocket, ClientSocketEvents, OutboxSocket {
  readonly fd: number;
  readonly directInput = (): InputSpace => ciphertext;
  lastGathered = -1;
  private readonly stream: TlsStream;
  private readonly outbox: Outbox | undefined;
  private events: ClientSocketEvents | undefined;

  constructor(socket: ClientSocket, modules: TlsSocketModules) {
    this.fd = socket.fd;
    this.outbox = modules.outbox;
    this.stream = new TlsStream(modules.openSession, socket, {
      onEstablished: () => {
        modules.onEstablished();
        this.events?.onSecured?.(() => this.stream.peerCertificate());
      },
      onData: (bytes) => this.events?.onData(bytes),
      directInput: () => this.events?.directInput?.(),
      onDirectInput: (length) => this.events?.onDirectInput?.(length),
      onDrain: () => this.events?.onDrain?.(),
      onFault: (reason) => modules.onFault(reason, this.stream.isEstablished),
      onPeerEnd: () => this.sendNow(),
    });
  }

  /** Starts the handshake. */
  open(events: ClientSocketEvents): void {
    this.events = events;
    this.stream.begin();
  }

  write(bytes: Uint8Array, offset: number, length: number): number {
    this.sendNow();
    return this.stream.write(bytes, offset, length);
  }

  writeSoon(bytes: Uint8Array, offset: number, length: number): boolean {
    return this.stream.canWrite && this.outbox?.take(this, bytes, offset, length) === true;
  }

  sendNow(): void {
    if (this.lastGathered >= 0) this.outbox?.flush();
  }

  discard(): void {
    if (this.lastGathered >= 0) this.outbox?.discard(this);
  }

  sendGathered(_address: Pointer, bytes: Uint8Array, offset: number, length: number): void {
    const taken = this.stream.write(bytes, offset, length);
    if (taken < length) this.events?.onReturned?.(bytes, offset + taken, length - taken);
  }

  pause(): void {
    this.stream.pause();
  }

  resume(): void {
    this.stream.resume();
  }

  end(): void {
    this.sendNow();
    this.stream.end();
  }

  abort(): void {
    this.sendNow();
    this.stream.abort();
  }

  // Events of the real socket.

  onData(chunk: Uint8Array): void {
    this.stream.receive(chunk);
  }

  onDirectInput(length: number): void {
    this.stream.receive(ciphertext.bytes.subarray(0, length));
  }

  onDrain(): void {
    this.stream.onTransportDrain();
  }

  onPeerDone(): void {
    this.events?.onPeerDone?.();
  }

  onClose(): void {
    this.stream.onTransportClose();
    this.events?.onClose();
  }
}
