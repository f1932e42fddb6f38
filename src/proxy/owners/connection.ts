/**
 * The interface of one client's connection to a node that owns keys (an "owner"). `Owners` opens such connections, as
 * channels of a tunnel or as sockets. The spread and the queries of all shards use them.
 */
import type { Protocol } from "../../base/redis/reply.ts";
import type { Identity } from "./login.ts";

/** The state of a connection that affects how commands run. */
export interface Profile extends Identity {
  readonly protocol: Protocol;
  readonly database: number;
  readonly noTouch: boolean;
}

/** Why a connection has ended. */
export interface Ending {
  /**
   * `lost`: commands without a reply may have run. `refused`: nothing has run since the last login began, and a later
   * attempt may succeed. `denied`: nothing has run either, and `reason` is the owner's error for the login.
   */
  readonly kind: "lost" | "refused" | "denied";
  readonly reason: string;
}

export interface OwnerConnection {
  /** The ID that the connection's client has on the owner. Undefined until the owner has told it. */
  readonly remoteId: string | undefined;
  /** Connections with the same `carrier` lead to the same process. */
  readonly carrier: object;
  /** True if the owner marks the errors that scripts return. See `scriptErrorMark`. */
  readonly marksErrors: boolean;
  /** Sends the bytes from `start` to `end`, which must never change afterwards. Allowed only after `onReady`. */
  send(bytes: Uint8Array, start: number, end: number): void;
  /** Logs in again, and is followed by `onReady` or `onEnded`. All earlier commands must have their replies. */
  logIn(profile: Profile): void;
  /** While paused, the owner keeps further replies. Those that are on their way still arrive. */
  setPaused(isPaused: boolean): void;
  /** Lets an Atoll owner refuse replies beyond this many bytes, before their commands remove anything. */
  limitReplies(bytes: number): void;
  /** Lets an Atoll owner end the connection if a pause holds its next command, because its client has left. */
  reportLeft(): void;
  /** Commands that have arrived at the owner still run, unless they must wait. No event follows. */
  close(): void;
}

/** The user of a connection. Its methods may be called before `Owners.connect` returns. */
export interface ConnectionUser {
  readonly profile: Profile;
  /** The address of the client, which an Atoll owner shows in its logs. */
  readonly remoteAddress: string;
  /** True if the user no longer wants a connection that is not open yet. */
  readonly isClosed: boolean;
  onOpen(connection: OwnerConnection): void;
  onReady(): void;
  /** The bytes are valid only during the call. */
  onData(bytes: Uint8Array, start: number, end: number): void;
  /** May also be called instead of `onOpen`. */
  onEnded(ending: Ending): void;
}
