import { concat } from "../../base/bytes.ts";
import type { HttpPeer } from "../../base/http-peer.ts";
import type { ClientLink } from "../../node/clients/client.ts";
import type { PlainClient } from "../../node/forwarding/plain-client.ts";
import type { Node } from "../../node/node.ts";
import { encodeCommand } from "../../resp/command.ts";
import { isError, type Reply } from "../../resp/reply.ts";
import type { Caller } from "./admission.ts";
import { Refusal } from "./refusal.ts";
import type { Words } from "./words.ts";

/** The connection of a plain client that has no socket: a request or an event stream takes its replies. */
export abstract class RestLink implements ClientLink {
  readonly fileDescriptor = -1;
  readonly unixSocket = false;
  readonly pendingCount = 0;
  isClosed = false;
  protected client: PlainClient | undefined;

  constructor(
    protected readonly node: Node,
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

  open({ login }: Caller): Refusal | undefined {
    const { node } = this;
    if (freePlaces(node) <= 0) {
      node.diagnostics.stats.connectionsRejected++;
      return new Refusal(503, "ERR max number of clients reached");
    }
    this.client = node.plain.open(this, login);
    if (this.client === undefined) return new Refusal(503, "OOM no memory for another client");
    node.diagnostics.stats.connectionsReceived++;
    return undefined;
  }

  protected write(commands: readonly Words[]): void {
    const encoded = commands.map(encodeCommand);
    const bytes = encoded.length === 1 ? (encoded[0] as Uint8Array) : concat(encoded);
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

/** How this node or the primary turns a client away before any of its commands has run. */
const lastWords = [
  [401, /^WRONGPASS /],
  [403, /^NOPERM the primary /],
  [
    503,
    /^(?:ERR|LOADING) (?:no primary is|cannot open a session|this node has no|the primary cannot|max number of)/,
  ],
] as const;

/** `reply` is the first one of a client that was closed. Returns undefined if its commands may have run. */
export function notServed(reply: Reply | undefined): Refusal | undefined {
  const [status] = lastWords.find(([, pattern]) => reply && isError(reply, pattern)) ?? [];
  return status && new Refusal(status, reply?.text ?? "");
}

/** Returns how many more clients `maxclients` allows. */
export function freePlaces({ configuration, clients, plain, cluster }: Node): number {
  const count = clients.size + plain.countWithoutClient + (cluster?.router.linkCount ?? 0);
  return configuration.get("maxclients") - count;
}
