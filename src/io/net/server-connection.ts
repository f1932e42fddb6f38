/** An outgoing connection from this process to another server. */
import { SendQueue } from "../../base/bytes/send-queue.ts";
import { addressText, isIpAddress } from "../../base/net/address.ts";
import type { PrimarySocket } from "../../node/replication/primary-stream.ts";
import type { SocketEvents } from "../../resp/link.ts";
import type { OpenSession } from "../../tls/session.ts";
import { errorCodeText } from "../system-error.ts";
import { addressesOf } from "./addresses.ts";
import { type Dial, type Dialed, type DialedChannel, dialInRuntime } from "./dial.ts";

/**
 * After this many bytes have been read, further input waits for the next event loop iteration. Otherwise the runtime
 * would keep reading for as long as input arrives.
 */
const readBytesMax = 256 * 1024;

/**
 * One connection to another server, as its client. Bytes that the socket does not accept at once are kept, and sent
 * when it drains.
 */
export class ServerConnection implements PrimarySocket {
  remoteAddress = "";
  localAddress = "";
  remoteIp = "";
  localIp = "";
  fileDescriptor = -1;
  readLazily: Dialed["readLazily"];
  private abort: (() => void) | undefined;
  private channel: DialedChannel | undefined;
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
      /** Asked for each address of the host, if there is no `tls`. */
      readonly tlsAt?: (address: string) => OpenSession | undefined;
      readonly sourceAddress?: string;
      /** Default: the runtime's loop. */
      readonly dial?: Dial | undefined;
      readonly keepAliveMs?: number;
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
  private async open(address: string, port: number): Promise<void> {
    if (this.closed) return;
    const {
      dial = dialInRuntime,
      sourceAddress = "",
      tls = this.modules.tlsAt?.(address),
    } = this.modules;
    await dial(
      { address, port, sourceAddress, tls },
      {
        onAbortable: (abort) => {
          this.abort = abort;
          if (this.closed) abort();
        },
        onOpen: (dialed) => this.onOpen(dialed),
        onData: (chunk) => this.onData(chunk),
        onDrain: () => this.onDrain(),
        onReturned: (bytes, offset, length) => this.unsent.addCopy(bytes, offset, length),
        onClose: (reason) => this.onClose(reasonText(reason)),
      },
    );
  }

  get unsentBytes(): number {
    return this.unsent.bytes;
  }

  write(bytes: Uint8Array): void {
    if (!this.closed && bytes.length > 0) this.unsent.send(this.channel, bytes);
  }

  send(memory: Uint8Array, offset: number, length: number): void {
    const { channel, unsent } = this;
    if (this.closed || length === 0) return;
    if (unsent.bytes === 0 && channel?.writeSoon?.(memory, offset, length) === true) return;
    unsent.sendCopy(channel, memory, offset, length);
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
    // The system still sends the last acknowledgement; an abort might reset the connection.
    if (this.channel === undefined) this.abort?.();
    else this.channel.end();
  }

  private onOpen({ channel, options, fileDescriptor, remote, local, readLazily }: Dialed): void {
    if (this.closed) return;
    this.channel = channel;
    const { keepAliveMs = 0 } = this.modules;
    options.setNoDelay(true);
    if (keepAliveMs > 0) options.setKeepAlive(true, keepAliveMs);
    if (this.paused) channel.pause();
    this.remoteIp = remote.address;
    this.localIp = local.address;
    this.remoteAddress = addressText(remote.address, remote.port);
    this.localAddress = addressText(local.address, local.port);
    this.fileDescriptor = fileDescriptor;
    this.readLazily = readLazily;
    this.events.onOpen();
    // What was written before the connection was open.
    if (this.unsent.bytes > 0) this.onDrain();
  }

  private onDrain(): void {
    if (this.channel === undefined || this.closed) return;
    this.unsent.flush(this.channel);
    if (this.unsent.bytes === 0 && !this.closed) this.events.onDrained?.();
  }

  private onClose(reason: string): void {
    if (this.closed) return;
    this.closed = true;
    this.abort?.();
    this.events.onClose(reason);
  }
}

function reasonText(reason: unknown): string {
  if (typeof reason === "string") return reason;
  const { code, message } = (reason ?? {}) as { readonly code?: string; readonly message?: string };
  return code === undefined ? (message ?? "Connection lost") : errorCodeText(code);
}
