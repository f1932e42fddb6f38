import type { InputSpace } from "../../tls/session.ts";

/**
 * The socket functions that a client's connection uses. Sockets of the runtime's loop and of our own loop implement
 * them.
 */
export interface ClientSocket {
  readonly fd: number;
  /** Returns how many bytes were accepted. The rest must be written again after `onDrain`. */
  write(bytes: Uint8Array, offset: number, length: number): number;
  /** Does the same with pairs of offset and length, in one system call. Only sockets in our own loop have this. */
  writeParts?(bytes: Uint8Array, parts: readonly number[]): number;
  /**
   * Writes a few bytes, which are sent soon, together with those of other sockets. Returns false if that is not
   * possible now. Only sockets in our own loop have this. Bytes that the system does not accept are returned through
   * `onReturned`.
   */
  writeSoon?(bytes: Uint8Array, offset: number, length: number): boolean;
  /** Sends the bytes from `writeSoon` now. */
  sendNow?(): void;
  /** Drops the bytes from `writeSoon`. */
  discard?(): void;
  pause(): void;
  resume(): void;
  /** Sends all accepted bytes, then closes. */
  end(): void;
  /** Closes without waiting for the peer to read. Only sockets whose `end` may wait have this. */
  abort?(): void;
}

/** A socket of the system, below any TLS. */
export interface AcceptedSocket extends ClientSocket {
  setNoDelay(on: boolean): void;
  setKeepAlive(on: boolean, milliseconds: number): void;
}

/** Events of a socket, for its connection. */
export interface ClientSocketEvents {
  /** Called with new input. The chunk is a view that is valid only during the call. */
  onData(chunk: Uint8Array): void;
  onDrain?(): void;
  /**
   * Called with bytes from `writeSoon` that could not be sent. They are valid only during the call and must be written
   * again after `onDrain`.
   */
  onReturned?(bytes: Uint8Array, offset: number, length: number): void;
  onClose(): void;
  /** Only for links between nodes, whose input is no sign of busy clients. While it returns false, input waits. */
  acceptsInput?: (() => boolean) | undefined;
  /** Called when a TLS handshake has ended, before any input. The function returns the peer's certificate. */
  onSecured?(certificate: () => Uint8Array | undefined): void;
  /** Called while reading is paused: the peer has stopped sending, but what has already arrived is still unread. */
  onPeerDone?(): void;
  /** Called when all input has been read, maybe several times. Returns true if the socket must stay open for output. */
  onInputEnd?(): boolean;
  /**
   * Returns the memory that input may be read into directly: `bytes` from `offset` on, at most `lengthMax` bytes.
   * If undefined, input is passed to `onData`.
   */
  directInput?(): InputSpace | undefined;
  /** Called when `length` bytes have been read into that memory. */
  onDirectInput?(length: number): void;
}
