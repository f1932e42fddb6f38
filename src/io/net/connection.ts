import { SendQueue } from "../../base/send-queue.ts";
import type { InputRegion } from "../../engine/memory.ts";
import type { Client, ClientLink } from "../../node/clients/client.ts";
import type { Node } from "../../node/node.ts";
import { logInByCertificate } from "./certificate-login.ts";
import type { ClientSocket, ClientSocketEvents } from "./client-socket.ts";

/**
 * A client's connection over one socket. Bytes that the socket does not accept at once are copied, and sent when it
 * drains. When too many wait, the node stops executing the client's commands.
 */
export class Connection implements ClientLink, ClientSocketEvents {
  client: Client | undefined;
  /** The length of `unsent`. A field, because it is read after each reply. */
  pendingBytes = 0;
  readonly fileDescriptor: number;
  private readonly unsent = new SendQueue();
  /** The part of the pending bytes that counts as clients' memory: replicas' output does not. */
  private countedBytes = 0;
  private ending = false;
  private socketClosed = false;

  constructor(
    private readonly socket: ClientSocket,
    private readonly node: Node,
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
      this.node.replyBarrier.pass();
      if (this.socketClosed) return;
      taken = this.socket.write(memory, offset, length);
      if (taken === length) return;
      if (taken < 0) taken = 0;
    }
    this.keep(memory, offset + taken, length - taken);
  }

  offer(memory: Uint8Array, offset: number, length: number): number {
    if (this.socketClosed || this.ending || this.pendingBytes > 0) return 0;
    this.node.replyBarrier.pass();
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
    const change = this.unsent.bytes - this.pendingBytes;
    this.pendingBytes += change;
    if (change > 0 && client?.kind === "replica") return;
    const counted = Math.max(change, -this.countedBytes);
    this.countedBytes += counted;
    if (counted !== 0) this.node.clientMemory.add(counted);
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
    if (this.pendingBytes === 0 && !this.socketClosed) this.socket.end();
  }

  destroy(): void {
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

  get directInput(): InputRegion | undefined {
    return this.client === undefined || this.ending
      ? undefined
      : this.node.execution.directInput(this.client);
  }

  onSecured(certificate: () => Uint8Array | undefined): void {
    const { client } = this;
    if (client !== undefined && !client.closed) logInByCertificate(this.node, client, certificate);
  }

  onDirectInput(length: number): void {
    if (this.client !== undefined) this.node.execution.receiveDirect(this.client, length);
  }

  onData(chunk: Uint8Array): void {
    if (this.client !== undefined && !this.ending) this.node.execution.receive(this.client, chunk);
  }

  onDrain(): void {
    this.node.replyBarrier.pass();
    this.unsent.flush(this.socket);
    this.countPending();
    if (this.socketClosed || this.pendingBytes > 0) return;
    if (this.ending) this.socket.end();
    else if (this.client !== undefined) this.node.onDrained(this.client);
  }

  /**
   * Keeps the unsent bytes. The client may have run more commands since; if too many bytes wait, it stops after the
   * next ones.
   */
  onReturned(bytes: Uint8Array, offset: number, length: number): void {
    if (!this.socketClosed) this.keep(bytes, offset, length);
  }

  onPeerDone(): void {
    if (this.client !== undefined) this.node.onPeerDone(this.client);
  }

  onClose(): void {
    const { client, node } = this;
    if (client !== undefined && !client.closed && !this.ending && node.log.shows("verbose")) {
      const description = node.clients.describeForLog(client);
      node.log.verbose(`Client closed connection ${description}`);
    }
    this.socketClosed = true;
    this.dropPending();
    if (client !== undefined) node.removeClient(client);
  }
}
