import { SendQueue } from "../../base/bytes/send-queue.ts";
import type { InputRegion } from "../../engine/memory.ts";
import type { ClientLink } from "../../node/clients/client.ts";
import type { ClientHost } from "./client-host.ts";
import type { ClientSocket, ClientSocketEvents } from "./client-socket.ts";
import { closeSendingHalf } from "./half-close.ts";

/**
 * A client's connection over one socket. Bytes that the socket does not accept at once are copied, and sent when it
 * drains. The host must bound them: it stops executing the client's commands, or closes the connection.
 */
export class Connection<Client> implements ClientLink, ClientSocketEvents {
  client: Client | undefined;
  /** The length of `unsent`. A field, because it is read after each reply. */
  pendingBytes = 0;
  readonly fileDescriptor: number;
  /** Called at the first `noteLasting`. */
  onLasting: (() => void) | undefined;
  private readonly unsent = new SendQueue();
  /** The part of the pending bytes that is in the host's `pendingMemory`. */
  private countedBytes = 0;
  private ending = false;
  private socketClosed = false;
  private inputEnded = false;
  /** The peer has closed the socket, but the host still works on its input. */
  private isOrphan = false;
  private postponeClose: ((close: () => void, isEndVisible: boolean) => void) | undefined;
  private isLingering = false;

  constructor(
    /** TLS may take its place before the first input. */
    public socket: ClientSocket,
    private readonly host: ClientHost<Client>,
    readonly remoteAddress: string,
    readonly localAddress: string,
    readonly unixSocket: boolean,
    readonly usesTls = false,
  ) {
    this.fileDescriptor = socket.fd;
  }

  get pendingCount(): number {
    return this.unsent.blockCount;
  }

  send(memory: Uint8Array, offset: number, length: number): void {
    if (this.socketClosed || this.ending) return;
    let taken = 0;
    if (this.pendingBytes === 0) {
      if (this.socket.writeSoon?.(memory, offset, length) === true) return;
      this.host.replyBarrier?.pass();
      if (this.socketClosed) return;
      taken = this.socket.write(memory, offset, length);
      if (taken === length) return;
      if (taken < 0) taken = 0;
    }
    this.keep(memory, offset + taken, length - taken);
  }

  get sendsPartsAtOnce(): boolean {
    return this.socket.writeParts !== undefined;
  }

  sendParts(memory: Uint8Array, parts: readonly number[]): void {
    if (this.socketClosed || this.ending) return;
    this.host.replyBarrier?.pass();
    let taken = this.pendingBytes === 0 ? this.socket.writeParts?.(memory, parts) : undefined;
    for (let at = 0; at < parts.length && !this.socketClosed; at += 2) {
      const offset = parts[at]!;
      const length = parts[at + 1]!;
      if (taken === undefined) this.send(memory, offset, length);
      else {
        if (taken < length) this.keep(memory, offset + taken, length - taken);
        taken = Math.max(0, taken - length);
      }
    }
  }

  offer(memory: Uint8Array, offset: number, length: number): number {
    if (this.socketClosed || this.ending || this.pendingBytes > 0) return 0;
    this.host.replyBarrier?.passStream();
    return Math.max(0, this.socket.write(memory, offset, length));
  }

  discardReplies(): void {
    this.socket.discard?.();
    this.dropPending();
  }

  private keep(memory: Uint8Array, offset: number, length: number): void {
    this.unsent.addCopy(memory, offset, length);
    this.countPending();
  }

  /** Must be called after each change of `unsent`. */
  private countPending(): void {
    const { client } = this;
    const memory = this.host.pendingMemory;
    const change = this.unsent.bytes - this.pendingBytes;
    this.pendingBytes += change;
    if (memory === undefined || client === undefined) return;
    if (change > 0 && !memory.counts(client)) return;
    const counted = Math.max(change, -this.countedBytes);
    this.countedBytes += counted;
    if (counted !== 0) memory.add(counted);
  }

  noteLasting(): void {
    if (!this.socketClosed) this.onLasting?.();
    this.onLasting = undefined;
  }

  pauseReading(): void {
    if (!this.socketClosed) this.socket.pause();
  }

  resumeReading(): void {
    if (!this.socketClosed) this.socket.resume();
  }

  closeAfterSending(): void {
    this.socket.sendNow?.();
    this.ending = true;
    // Input that is still unread at the close would reset the connection, and destroy the replies on their way.
    if (this.postponeClose !== undefined) this.resumeReading();
    if (this.isOrphan) this.onClose();
    else if (this.pendingBytes === 0 && !this.socketClosed) this.endSocket();
  }

  lingerAtClose(postpone: (close: () => void, isEndVisible: boolean) => void): void {
    this.postponeClose = postpone;
  }

  private endSocket(): void {
    const { socket, postponeClose } = this;
    if (postponeClose === undefined || this.inputEnded) socket.end();
    else if (!this.isLingering) {
      this.isLingering = true;
      // Only a socket with TLS has `abort`. It may still have records to send, so its peer must wait for the close.
      const isEndVisible = socket.abort === undefined;
      if (isEndVisible) closeSendingHalf(socket.fd);
      const close = (): void => {
        if (!this.socketClosed) socket.end();
      };
      postponeClose(close, isEndVisible);
    }
  }

  destroy(): void {
    if (this.isOrphan) this.onClose();
    if (this.socketClosed) return;
    this.socketClosed = true;
    this.dropPending();
    // The system still sends the bytes that it has accepted; `terminate` would reset the connection and lose them.
    if (this.socket.abort === undefined) this.socket.end();
    else this.socket.abort();
  }

  private dropPending(): void {
    this.unsent.clear();
    this.countPending();
  }

  // Events of the socket.

  directInput(): InputRegion | undefined {
    return this.client === undefined || this.ending
      ? undefined
      : this.host.input.directInput?.(this.client);
  }

  onSecured(certificate: () => Uint8Array | undefined): void {
    if (this.client !== undefined) this.host.onSecured?.(this.client, certificate);
  }

  onDirectInput(length: number): void {
    if (this.client !== undefined) this.host.input.receiveDirect?.(this.client, length);
  }

  onData(chunk: Uint8Array): void {
    if (this.client !== undefined && !this.ending) this.host.input.receive(this.client, chunk);
  }

  onDrain(): void {
    this.host.replyBarrier?.pass();
    this.unsent.flush(this.socket);
    this.countPending();
    if (this.socketClosed || this.pendingBytes > 0) return;
    if (this.ending) this.endSocket();
    else if (this.client !== undefined) this.host.onDrained?.(this.client);
  }

  /**
   * Keeps the unsent bytes. The client may have run more commands since; if too many bytes wait, it stops after the
   * next ones.
   */
  onReturned(bytes: Uint8Array, offset: number, length: number): void {
    if (!this.socketClosed) this.keep(bytes, offset, length);
  }

  onPeerDone(): void {
    if (this.client !== undefined) this.host.onPeerDone?.(this.client);
  }

  onInputEnd(): boolean {
    const { client, host } = this;
    if (client === undefined || this.isLingering) return false;
    if (host.onInputEnd === undefined) return this.endsLater(client);
    const isFirst = !this.inputEnded;
    this.inputEnded = true;
    if (isFirst && !this.ending) host.onInputEnd(client);
    return true;
  }

  private endsLater(client: Client): boolean {
    this.inputEnded ||= this.host.endsLater?.(client) === true;
    return this.inputEnded;
  }

  onClose(): void {
    const { client, host } = this;
    const byPeer = !this.socketClosed && !this.ending;
    const hadPending = this.pendingBytes > 0;
    this.socketClosed = true;
    this.dropPending();
    if (client === undefined) return;
    this.isOrphan = byPeer && host.onInputEnd !== undefined;
    if (!this.isOrphan) {
      host.onClosed(client, byPeer);
      return;
    }
    if (hadPending) host.onDrained?.(client);
    if (this.isOrphan) this.onInputEnd();
  }
}
