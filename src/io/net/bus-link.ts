import { SendQueue } from "../../base/send-queue.ts";
import { BusFramer } from "../../cluster/bus/framer.ts";
import type { LinkId } from "../../cluster/effects.ts";
import { sealedCopyBytesMax } from "../../secret/limits.ts";
import type { SealedLink } from "../../secret/sealed.ts";
import type { Channel } from "../../tls/runtime-socket.ts";

/** One TCP connection of the cluster bus, in either direction. */
export class BusLink {
  socket: Channel | undefined;
  readonly framer = new BusFramer();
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

  /** Sends a message, whose bytes must not change afterwards. */
  send(bytes: Uint8Array): void {
    const { seal } = this;
    if (!this.isReady) this.early.send(undefined, bytes);
    else if (seal === undefined) this.write(bytes);
    else if (bytes.length <= sealedCopyBytesMax) this.write(seal.seal(bytes));
    else for (const part of seal.sealInParts(bytes)) this.write(part);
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
