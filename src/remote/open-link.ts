/** Opens a Bun socket to a server, with optional TLS, and wraps it in a RESP `Link` for the tools. */

import { SendQueue } from "../base/bytes/send-queue.ts";
import type { Address } from "../base/net/address.ts";
import { Link, type LinkOptions, type Loss, type SocketEvents } from "../resp/link.ts";
import { type Channel, socketHandler } from "../tls/runtime-socket.ts";
import type { OpenSession } from "../tls/session.ts";
import { systemText } from "./system-text.ts";
import type { TlsOptions } from "./tls-options.ts";

export interface LinkTarget extends Address {
  /** The path of a unix socket, which then replaces host and port. */
  readonly socketPath?: string | undefined;
  readonly tls?: TlsOptions | undefined;
  /** The name that was resolved to `host`. The server's certificate is checked against it. */
  readonly hostName?: string;
  /** The link counts as open before the handshake of TLS, which then is a part of the wait for the first reply. */
  readonly opensEarly?: boolean;
  /** The kernel sends no probes, which would cost 600 KB a day. The caller notices a dead connection by itself. */
  readonly isMetered?: boolean;
  /** Called when the other side has accepted the connection, before any TLS handshake. */
  readonly onAccepted?: () => void;
}

export const closedByServer = "Server closed the connection";
const keepAliveMs = 15_000;
const runtime = {
  clock: { monotonicMs: () => performance.now() },
  system: { after: (ms: number, action: () => void) => setTimeout(action, ms).unref() },
};

/** Resolves when the link is open or lost. Rejects if the files for TLS are invalid. */
export function openLink(address: LinkTarget, options: Omit<LinkOptions, "onOpen">): Promise<Link> {
  return new Promise((resolve) => {
    // The time for typing the key's password does not count.
    const tls = address.tls?.load(address.hostName ?? address.host);
    const onLoss = (loss: Loss): void => {
      resolve(link);
      options.onLoss?.(loss);
    };
    const all = { ...options, onOpen: () => resolve(link), onLoss };
    const link: Link = new Link(all, runtime, (events) => new ToolSocket(address, tls, events));
  });
}

class ToolSocket {
  private channel: Channel | undefined;
  private readonly unsent = new SendQueue();
  private isClosed = false;

  constructor(
    address: LinkTarget,
    tls: OpenSession | undefined,
    private readonly events: SocketEvents,
  ) {
    // The runtime may report events before its call returns.
    Promise.resolve()
      .then(() => this.connect(address, tls))
      .catch((error: unknown) => events.onClose(systemText(error)));
  }

  get unsentBytes(): number {
    return this.unsent.bytes;
  }

  write(bytes: Uint8Array): void {
    this.unsent.send(this.channel, bytes);
  }

  close(): void {
    this.isClosed = true;
    this.channel?.end();
  }

  private async connect(address: LinkTarget, tls: OpenSession | undefined): Promise<void> {
    const { host, port, socketPath, opensEarly, isMetered } = address;
    const { events } = this;
    const onAccepted = (): OpenSession | undefined => {
      address.onAccepted?.();
      // If the link has given up meanwhile, its certificates may be freed. The socket is then closed without a byte.
      return this.isClosed ? undefined : tls;
    };
    const socket = socketHandler(onAccepted, {
      open: (raw, channel) => {
        if (socketPath === undefined && !isMetered) raw.setKeepAlive(true, keepAliveMs);
        this.channel = channel;
        if (this.isClosed) channel.end();
        else this.flush();
        if (!opensEarly) events.onOpen();
      },
      data: (_, bytes) => events.onData(bytes),
      drain: () => this.flush(),
      close: (_, fault) => {
        if (fault === undefined || this.channel !== undefined)
          events.onClose(fault ?? closedByServer);
        else
          events.onClose(
            `${opensEarly ? "" : "SSL_connect failed: "}${fault}${address.tls?.advice ?? ""}`,
          );
      },
      error: (_, error) => events.onClose(systemText(error)),
    });
    if (socketPath === undefined) await Bun.connect({ hostname: host, port, socket });
    else await Bun.connect({ unix: socketPath, socket });
    if (opensEarly) events.onOpen();
  }

  private flush(): void {
    if (this.channel !== undefined && !this.isClosed) this.unsent.flush(this.channel);
    if (this.unsent.bytes === 0) this.events.onDrained?.();
  }
}
