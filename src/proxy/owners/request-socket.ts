/**
 * Lets a `Link`, which decodes replies, use a connection to an owner. Subscriptions and queries of all shards need
 * that.
 */
import type { LinkSocket, SocketEvents } from "../../resp/link.ts";
import type { ConnectionUser, Ending, OwnerConnection, Profile } from "./connection.ts";

/** Keeps what is written until the connection has logged in. Its user bounds that. */
export class RequestSocket implements LinkSocket, ConnectionUser {
  readonly unsentBytes = 0;
  isClosed = false;
  isReady = false;
  /** Set before `SocketEvents.onClose`. */
  ending: Ending | undefined;
  private connection: OwnerConnection | undefined;
  private events: SocketEvents | undefined;
  private held: Uint8Array[] = [];

  constructor(
    readonly profile: Profile,
    readonly remoteAddress: string,
  ) {}

  /** Is the `OpenSocket` of the link. `Owners.connect` follows when the link exists. */
  reportingTo(events: SocketEvents): this {
    this.events = events;
    return this;
  }

  write(bytes: Uint8Array): void {
    if (this.isReady) this.connection?.send(bytes, 0, bytes.length);
    else this.held.push(bytes);
  }

  close(): void {
    this.isClosed = true;
    this.connection?.close();
  }

  onOpen(connection: OwnerConnection): void {
    this.connection = connection;
  }

  onReady(): void {
    this.isReady = true;
    for (const bytes of this.held.splice(0)) this.write(bytes);
  }

  onData(bytes: Uint8Array, start: number, end: number): void {
    this.events?.onData(bytes.subarray(start, end));
  }

  onEnded(ending: Ending): void {
    this.isClosed = true;
    this.ending = ending;
    this.events?.onClose(ending.reason);
  }
}
