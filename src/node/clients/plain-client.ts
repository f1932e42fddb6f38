/**
 * Types for plain clients, which treat the cluster as a single server. A plain client is either a connection to the
 * plain port or a REST request.
 */

/**
 * The node's side of such a client. Its replies, and the end of its connection, go to the `ClientLink` that it was
 * opened with.
 */
export interface PlainClient {
  /** The chunk is valid only during the call. */
  receive(chunk: Uint8Array): void;
  /** Has the owners judge the login again, for subscriptions and the next commands. No command may be on its way. */
  renewLogin?(): void;
  /** Closes the link between two commands, after the replies to all that have run, so that the peer connects again. */
  retire?(): void;
  /**
   * Like `retire`, but it also ends a transaction, a subscription or a wait for a key, because this node stops. It is
   * called repeatedly until the client is closed.
   */
  finish?(): void;
  /** Called when the link has sent all pending bytes. */
  onDrained(): void;
  /** Called while reading is paused: the peer has stopped sending. */
  onPeerDone(): void;
  /**
   * Called once when all input has arrived. The client runs it, sends the replies and closes the link; if it blocks, it
   * closes at once. Without this method it is closed now.
   */
  onInputEnd?(): void;
  /** Called when the connection has ended, for any reason. Does nothing when called again. */
  close(): void;
}

/**
 * A user whose identity this node has checked already, by a certificate, a token or a local connection. Other nodes get
 * the password if it is known. Otherwise they must take this node's word.
 */
export interface Login {
  readonly user: string;
  readonly password?: string | undefined;
}

/**
 * A link with forwarded commands has this name, followed by the ID of its node. `HELLO ... SETNAME` needs no right, and
 * every server accepts it. The name only restricts the link, so nobody gains by forging it.
 */
export const forwarderPrefix = "atoll-plain-";

/**
 * On such a link, this empty attribute comes before an error that a script has chosen, unless that is inside of the
 * reply to EXEC. A node asks for it with an earlier SETNAME of this word in its HELLO, whose reply then has such a
 * field.
 */
export const scriptErrorMark = "|0\r\n";
export const scriptErrorMarkField = "marks_script_errors";

/**
 * A forwarding node spells WAITAOF like this, which Redis and Valkey ignore. An Atoll owner then syncs its files at
 * once, as it does for its own plain clients.
 */
export const forcingWaitAof = "wAITAOf";

/**
 * A forwarding node spells the LOAD of SCRIPT LOAD like this for a script that its clients have only sent with EVAL. An
 * Atoll owner may then evict that script, so generated scripts do not fill its room for loaded ones.
 */
export const evictableLoad = "lOAd";
