/** The state and the output of a single cluster bus connection. `cluster-bus.ts` manages these links. */

import { SendQueue } from "../../base/bytes/send-queue.ts";
import { sharesHeader } from "../../cluster/bus/batch.ts";
import { compact, expandedBytesMax, withOffer } from "../../cluster/bus/compact.ts";
import { BusFramer, frameBytes } from "../../cluster/bus/framer.ts";
import { BATCH_BIT, COMPACT_BIT, HEADER_BYTES } from "../../cluster/bus/layout.ts";
import { LinkDecoder } from "../../cluster/bus/link-decoder.ts";
import type { BusMessage, MessageHeader } from "../../cluster/bus/message.ts";
import type { LinkId } from "../../cluster/effects.ts";
import { sealedCopyBytesMax } from "../../secret/limits.ts";
import { SEAL_BYTES, type SealedLink } from "../../secret/sealed.ts";
import { type Channel, channelOf } from "../../tls/runtime-socket.ts";
import type { OpenSession } from "../../tls/session.ts";
import { TlsStream, type TlsStreamEvents } from "../../tls/stream.ts";

/** Scratch buffer in which short authenticated records are assembled, so that they can be sent in one write. */
const records = new Uint8Array(8 * sealedCopyBytesMax);

/** One TCP connection of the cluster bus, in either direction. */
export class BusLink {
  socket: Channel | undefined;
  readonly framer = new BusFramer();
  readonly decoder = new LinkDecoder();
  /** Bytes that the socket has not accepted yet. */
  readonly unsent = new SendQueue();
  /** Undefined on an open link. */
  seal: SealedLink | undefined;
  /** Set if the records of the seal pass inside TLS. */
  tls: TlsStream | undefined;
  /** The header of the last published message that was sent in full, if the other end accepts batch frames. */
  private publishHeader: MessageHeader | undefined;
  private hasOfferedBatches = false;
  /** True once messages may pass: the link is connected, and the other end has proved the secret if it must. */
  isReady = false;
  /** True if the other end did not answer a hello, so that this link is an open one. */
  isSecondTry = false;
  closed = false;
  localIp = "";
  remoteIp = "";

  constructor(
    readonly id: LinkId,
    /** Where an outbound link leads. */
    readonly target?: { readonly host: string; readonly port: number },
    /** Messages that wait until the link is ready. */
    public early = new SendQueue(),
  ) {}

  get unsentBytes(): number {
    return this.early.bytes + this.unsent.bytes;
  }

  startTls(open: OpenSession, events: Omit<TlsStreamEvents, "onDrain">): void {
    const tls: TlsStream = new TlsStream(open, this.socket as Channel, {
      ...events,
      onDrain: () => this.unsent.flush(tls),
    });
    this.tls = tls;
    this.socket = channelOf(tls);
    tls.begin();
  }

  /** Returns true if these published messages may be sent as a batch frame. Otherwise they must be sent in full. */
  choosesBatch(message: BusMessage): boolean {
    if (!this.decoder.peerAcceptsBatches) return false;
    if (this.publishHeader !== undefined && sharesHeader(this.publishHeader, message)) return true;
    const { body: _body, ...header } = message;
    this.publishHeader = header;
    return false;
  }

  /** Sends whole messages. Unless they are `isLent`, their bytes must not change afterwards. */
  send(bytes: Uint8Array, isLent = false, arePublished = false): void {
    if (!this.isReady) {
      this.early.send(undefined, isLent ? bytes.slice() : bytes);
      return;
    }
    const frames = arePublished ? bytes : this.adapted(bytes);
    if (this.seal) this.sendSealed(this.seal, frames, isLent);
    else if (isLent) this.unsent.sendCopy(this.socket, frames, 0, frames.length);
    else this.write(frames);
  }

  /**
   * Adapts a single full message to this link. The first one offers batch frames. On a closed bus, each one offers the
   * compact form until the other end has done so too, and from then on has that form.
   */
  private adapted(bytes: Uint8Array): Uint8Array {
    const { length } = bytes;
    if (length < HEADER_BYTES || length !== frameBytes(bytes, 0)) return bytes;
    const message = this.hasOfferedBatches ? bytes : withOffer(bytes, BATCH_BIT);
    this.hasOfferedBatches = true;
    if (this.seal === undefined || length > expandedBytesMax) return message;
    return this.decoder.peerAcceptsCompact ? compact(message) : withOffer(message, COMPACT_BIT);
  }

  /** Each message is one record. */
  private sendSealed(seal: SealedLink, bytes: Uint8Array, isLent: boolean): void {
    let end = 0;
    for (let at = 0; at < bytes.length; at += frameBytes(bytes, at)) {
      const frame = bytes.subarray(at, at + frameBytes(bytes, at));
      const isLong = frame.length > sealedCopyBytesMax;
      if (end > 0 && (isLong || end + frame.length + SEAL_BYTES > records.length)) {
        this.unsent.sendCopy(this.socket, records, 0, end);
        end = 0;
      }
      if (!isLong) end = seal.sealInto(frame, records, end);
      else if (isLent) this.write(seal.seal(frame));
      else for (const part of seal.sealInParts(frame)) this.write(part);
    }
    if (end > 0) this.unsent.sendCopy(this.socket, records, 0, end);
  }

  write(bytes: Uint8Array): void {
    this.unsent.send(this.socket, bytes);
  }

  becomeReady(): void {
    this.isReady = true;
    this.early.flush({
      write: (bytes) => {
        this.send(bytes);
        return bytes.length;
      },
    });
  }

  flush(): void {
    if (this.tls !== undefined) this.tls.onTransportDrain();
    else if (this.socket !== undefined) this.unsent.flush(this.socket);
  }

  drop(): void {
    this.closed = true;
    this.early.clear();
    this.unsent.clear();
    // The system still sends the messages that it has accepted; `terminate` would reset the connection.
    this.socket?.end();
  }
}
