/** Lets HTTP requests run commands on this node through an internal client that has no socket. */
import type { HttpPeer } from "../base/net/http-peer.ts";
import type { PlainClient } from "../node/clients/plain-client.ts";
import { SocketlessLink } from "../node/clients/socketless-link.ts";
import type { RoutingStrategy } from "../node/front.ts";
import type { AnyNode } from "../node/node.ts";
import { FrontClient } from "../proxy/front-client.ts";
import { turningAway } from "../proxy/turning-away.ts";

/**
 * The link of an internal client whose replies go to an HTTP response or an event stream. `peer` is the sender of the
 * current request. A request's input is already completely in memory, and no more input arrives until it is answered.
 */
export abstract class HttpLink<Parts extends AnyNode> extends SocketlessLink<HttpPeer> {
  isClosed = false;
  protected client: PlainClient | undefined;

  constructor(
    protected readonly node: Parts,
    peer: HttpPeer,
  ) {
    super(peer);
  }

  get usesTls(): boolean {
    return this.peer.usesTls;
  }

  /** Undefined unless the client has come through the front. */
  get strategy(): RoutingStrategy | undefined {
    return this.client instanceof FrontClient ? this.client.strategy : undefined;
  }

  /** Returns the error if the node has no place for another client. */
  protected admit(open: () => PlainClient | undefined): string | undefined {
    const { node } = this;
    if (freePlaces(node) <= 0) {
      node.diagnostics.stats.connectionsRejected++;
      return turningAway.tooManyClients;
    }
    this.client = open();
    if (this.client === undefined) return "OOM no memory for another client";
    node.diagnostics.stats.connectionsReceived++;
    return undefined;
  }

  write(bytes: Uint8Array): void {
    try {
      this.client?.renewLogin?.();
      this.client?.receive(bytes);
    } catch (fault) {
      // The node has stopped in the middle of a command. That must end the process, but the router would catch it.
      queueMicrotask(() => {
        throw fault;
      });
      this.end();
    }
  }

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
}

/** Returns how many more clients `maxclients` allows. */
export function freePlaces({ configuration, clients, plain, cluster }: AnyNode): number {
  const others = (plain?.countWithoutClient ?? 0) + (cluster?.router.linkCount ?? 0);
  return configuration.get("maxclients") - clients.connectionCount - others;
}

/** Resolves when all writes so far are as safe as `appendfsync` demands. */
export async function passBarrier({ journal, system }: AnyNode): Promise<void> {
  // The requests of one turn share a sync.
  await new Promise<void>((resolve) => system.soon(resolve));
  journal.barrier.pass();
}
