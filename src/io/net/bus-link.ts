import { SendQueue } from "../../base/send-queue.ts";
import { BusFramer, frameBytes } from "../../cluster/bus/framer.ts";
import { LinkDecoder } from "../../cluster/bus/link-decoder.ts";
import type { LinkId } from "../../cluster/effects.ts";
import { sealedCopyBytesMax } from "../../secret/limits.ts";
import { SEAL_BYTES, type SealedLink } from "../../secret/sealed.ts";
import type { Channel } from "../../tls/runtime-socket.ts";

/** Short records are made here, and sent together. */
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

  /** Sends whole messages. Unless they are `isLent`, their bytes must not change afterwards. */
  send(bytes: Uint8Array, isLent = false): void {
    const { seal, socket, unsent } = this;
    if (!this.isReady) this.early.send(undefined, isLent ? bytes.slice() : bytes);
    else if (seal !== undefined) this.sendSealed(seal, bytes, isLent);
    else if (isLent) unsent.sendCopy(socket, bytes, 0, bytes.length);
    else this.write(bytes);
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
    if (this.socket !== undefined) this.unsent.flush(this.socket);
  }

  drop(): void {
    this.closed = true;
    this.early.clear();
    this.unsent.clear();
    // The system still sends the messages that it has accepted; `terminate` would reset the connection.
    this.socket?.end();
  }
}
