/**
 * The interface that `Listener` and `Connection` require from the process that serves the clients. `Client` is that
 * process's own type for a client. The optional members are for processes that hold data: see
 * `src/server/node-clients.ts`.
 */
import type { InputRegion } from "../../engine/memory.ts";
import type { ClientLink } from "../../node/clients/client.ts";

export interface ClientHost<Client> {
  /** Creates the client of a new connection. Returns undefined if there is no memory for it. */
  open(link: ClientLink): Client | undefined;
  readonly input: ClientInput<Client>;
  /** Called when the socket has closed. `byPeer` is false if the host had asked for that. */
  onClosed(client: Client, byPeer: boolean): void;
  /** Number of open clients. With the links of the cluster bus, they count for `maxclients`. */
  clientCount(): number;
  /** Returns undefined without a cluster. */
  busLinkCount?(): number | undefined;
  /** True if clients need no password. `protected-mode` then admits only those of this machine. */
  isOpenToAll(): boolean;
  readonly stats: { connectionsReceived: number; connectionsRejected: number };

  /** Called when a TLS handshake has ended, before any input. The function returns the peer's certificate. */
  onSecured?(client: Client, certificate: () => Uint8Array | undefined): void;
  /** Called when the socket has accepted all pending bytes. */
  onDrained?(client: Client): void;
  /** Called while reading is paused: the peer has stopped sending. */
  onPeerDone?(client: Client): void;
  /**
   * Called once when no more input will come, for a host that needs time to reply. The host must then close the link
   * within a bounded time; `onClosed` comes only after that, even if the peer is gone.
   */
  onInputEnd?(client: Client): void;
  /** Without `onInputEnd`: returns true if the host still has replies, and closes the link after them. */
  endsLater?(client: Client): boolean;
  /** Passed before replies leave the process. It may close connections. */
  readonly replyBarrier?: { pass(): void; passStream(): void };
  /** The total of the pending bytes of those clients that count. */
  readonly pendingMemory?: { counts(client: Client): boolean; add(bytes: number): void };
}

/** An object of its own, so that each read reaches the code that executes it without a call in between. */
interface ClientInput<Client> {
  /** The chunk is valid only during the call. */
  receive(client: Client, chunk: Uint8Array): void;
  /** Returns memory that the next bytes may be read into. `receiveDirect` is then called instead of `receive`. */
  directInput?(client: Client): InputRegion | undefined;
  receiveDirect?(client: Client, length: number): void;
}
