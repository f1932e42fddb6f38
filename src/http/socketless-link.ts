import type { HttpPeer } from "../base/http-peer.ts";
import type { ClientLink } from "../node/clients/client.ts";
import type { PlainClient } from "../node/clients/plain-client.ts";
import type { AnyNode } from "../node/node.ts";

/** The connection of a client that has no socket: a request or an event stream takes its replies. */
export abstract class SocketlessLink<Parts extends AnyNode> implements ClientLink {
  readonly fileDescriptor = -1;
  readonly unixSocket = false;
  readonly pendingCount = 0;
  isClosed = false;
  protected client: PlainClient | undefined;

  constructor(
    protected readonly node: Parts,
    /** Of the current request. */
    public peer: HttpPeer,
  ) {}

  get remoteAddress(): string {
    return this.peer.remoteAddress;
  }

  get localAddress(): string {
    return this.peer.localAddress;
  }

  get pendingBytes(): number {
    return 0;
  }

  get usesTls(): boolean {
    return this.peer.usesTls;
  }

  /** Returns the error if the node has no place for another client. */
  protected admit(open: () => PlainClient | undefined): string | undefined {
    const { node } = this;
    if (freePlaces(node) <= 0) {
      node.diagnostics.stats.connectionsRejected++;
      return "ERR max number of clients reached";
    }
    this.client = open();
    if (this.client === undefined) return "OOM no memory for another client";
    node.diagnostics.stats.connectionsReceived++;
    return undefined;
  }

  write(bytes: Uint8Array): void {
    try {
      this.client?.receive(bytes);
    } catch (fault) {
      // The node has stopped in the middle of a command. That must end the process, but the router would catch it.
      queueMicrotask(() => {
        throw fault;
      });
      this.end();
    }
  }

  abstract send(memory: Uint8Array, offset: number, length: number): void;

  /** Called once, when no more replies can come. */
  protected abstract onClosed(): void;

  /** Must not be called during a call from the node. */
  close(): void {
    this.end();
    this.client?.close();
  }

  destroy(): void {
    if (this.isClosed) return;
    this.end();
    // The node may be in the middle of this client's command.
    this.node.system.soon(() => this.client?.close());
  }

  private end(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.onClosed();
  }

  closeAfterSending(): void {
    this.destroy();
  }

  offer(memory: Uint8Array, offset: number, length: number): number {
    this.send(memory, offset, length);
    return length;
  }

  /** All input of a request is in memory already, and nothing follows before it is answered. */
  pauseReading(): void {}

  resumeReading(): void {}
}

/** Returns how many more clients `maxclients` allows. */
export function freePlaces({ configuration, clients, plain, cluster }: AnyNode): number {
  const others = (plain?.countWithoutClient ?? 0) + (cluster?.router.linkCount ?? 0);
  return configuration.get("maxclients") - clients.size - others;
}

/** Resolves when all writes so far are as safe as `appendfsync` demands. */
export async function passBarrier({ journal, system }: AnyNode): Promise<void> {
  // The requests of one turn share a sync.
  await new Promise<void>((resolve) => system.soon(resolve));
  journal.barrier.pass();
}
