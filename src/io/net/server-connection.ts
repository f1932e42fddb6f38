import type { Socket } from "bun";
import { isIpAddress } from "../../base/identifiers.ts";
import { SendQueue } from "../../base/send-queue.ts";
import type { PrimarySocket } from "../../node/replication/primary-stream.ts";
import type { SocketEvents } from "../../resp/link.ts";
import { type Channel, socketHandler } from "../../tls/runtime-socket.ts";
import type { OpenSession } from "../../tls/session.ts";
import { errorCodeText } from "../system-error.ts";
import { addressesOf } from "./addresses.ts";
import { connectFrom, descriptorOf, endpoint, isDisconnected, throwIfBug } from "./socket.ts";

/** After a read of this many bytes, the rest waits for the next turn: the runtime would read on as long as there is input. */
const readBytesMax = 256 * 1024;

/** One connection to another server, as its client. Bytes that the socket does not accept at once are kept, and sent when it drains. */
export class ServerConnection implements PrimarySocket {
  remoteAddress = "";
  localAddress = "";
  remoteIp = "";
  localIp = "";
  fileDescriptor = -1;
  private socket: Socket | undefined;
  private channel: Channel | undefined;
  private readonly unsent = new SendQueue();
  private closed = false;
  /** Reading stops until `resumeReading` is called. */
  private paused = false;

  constructor(
    { host, port }: { readonly host: string; readonly port: number },
    private readonly events: SocketEvents,
    private readonly modules: {
      readonly soon: (action: () => void) => void;
      readonly lookUp?: typeof addressesOf;
      readonly tls?: OpenSession | undefined;
      readonly sourceAddress?: string;
    },
  ) {
    this.connect(host, port).catch((reason: unknown) => this.onClose(reasonText(reason)));
  }

  /** Tries the addresses of the host in their order. */
  private async connect(host: string, port: number): Promise<void> {
    const { lookUp = addressesOf } = this.modules;
    const isName = host !== "" && !isIpAddress(host);
    const addresses = isName ? [...(await lookUp(host))] : [];
    const last = addresses.pop() ?? host;
    for (const address of addresses) {
      const isOpen = await this.open(address, port).then(
        () => true,
        () => false,
      );
      if (isOpen) return;
    }
    await this.open(last, port);
  }

  /** Rejects the promise instead of throwing: the runtime refuses some addresses at once. */
  private async open(hostname: string, port: number): Promise<void> {
    if (this.closed) return;
    await connectFrom(this.modules.sourceAddress ?? "", {
      hostname,
      port,
      socket: socketHandler(() => this.modules.tls, {
        open: (socket, channel) => this.onOpen(socket, channel),
        data: (_, chunk) => this.onData(chunk),
        drain: () => {
          this.flush();
          if (this.unsentBytes === 0) this.events.onDrained?.();
        },
        close: (_, tlsFault) => this.onClose(tlsFault ?? "Connection reset by peer"),
        error: (_, reason) => {
          throwIfBug(reason);
          this.onClose(reasonText(reason));
        },
      }),
    });
  }

  get unsentBytes(): number {
    return this.unsent.bytes;
  }

  write(bytes: Uint8Array): void {
    if (!this.closed) this.unsent.send(this.channel, bytes);
  }

  pauseReading(): void {
    this.paused = true;
    if (!this.closed) this.channel?.pause();
  }

  resumeReading(): void {
    this.paused = false;
    if (!this.closed) this.channel?.resume();
  }

  private onData(chunk: Uint8Array): void {
    if (this.closed) return;
    this.events.onData(chunk);
    if (chunk.length < readBytesMax || this.paused || this.closed) return;
    this.channel?.pause();
    this.modules.soon(() => {
      if (!this.paused && !this.closed) this.channel?.resume();
    });
  }

  close(): void {
    if (this.closed) return;
    this.closed = true;
    // The system still sends the last acknowledgement; `terminate` would reset the connection.
    this.channel?.end();
  }

  private onOpen(socket: Socket, channel: Channel): void {
    if (this.closed) {
      socket.terminate();
      return;
    }
    this.socket = socket;
    this.channel = channel;
    if (isDisconnected(socket)) {
      this.onClose("Connection reset by peer");
      return;
    }
    socket.setNoDelay(true);
    this.remoteIp = socket.remoteAddress;
    this.localIp = socket.localAddress;
    this.remoteAddress = endpoint(this.remoteIp, socket.remotePort);
    this.localAddress = endpoint(this.localIp, socket.localPort);
    this.fileDescriptor = descriptorOf(socket);
    this.events.onOpen();
    // What was written before the connection was open.
    this.flush();
  }

  private onClose(reason: string): void {
    if (this.closed) return;
    this.closed = true;
    this.socket?.terminate();
    this.events.onClose(reason);
  }

  private flush(): void {
    if (this.channel !== undefined && !this.closed) this.unsent.flush(this.channel);
  }
}

function reasonText(reason: unknown): string {
  const { code, message } = (reason ?? {}) as { readonly code?: string; readonly message?: string };
  return code === undefined ? (message ?? "Connection lost") : errorCodeText(code);
}
