/** Client sockets served by our own epoll loop, and the outbox that batches short writes to them. */
import { type Pointer, ptr } from "bun:ffi";
import type { ReplyBarrier } from "../../node/journal/reply-barrier.ts";
import type { AcceptedSocket, ClientSocketEvents } from "../net/client-socket.ts";
import { EpollEvent, isTemporary, type SystemCalls } from "./system-calls.ts";

/** Maximum length of one read, so that all clients are served. */
const readBytesMax = 64 * 1024;
/** When a socket closes, at most this many reads discard its remaining input. */
const drainReadsMax = 64;

/** Longer writes are sent at once: copying them would cost more than it saves. */
const writeBytesMax = 8192;
const outboxBytes = 64 * 1024;
const writesMax = 1024;

/** Buffer for input that cannot be read directly into the engine. */
const usualBuffer = new Uint8Array(readBytesMax);
/** A long script may have begun in the middle of that input. */
const bufferDuringScript = new Uint8Array(readBytesMax);
const wasteBuffer = new Uint8Array(readBytesMax);

const inputEnds = EpollEvent.PeerDone | EpollEvent.HangUp | EpollEvent.Error;
/**
 * With one of these events, a read that returns less than was requested does not mean that the socket is empty: the end
 * of the connection follows, or the read stopped at an urgent byte.
 */
const moreThanInput = inputEnds | EpollEvent.Urgent;
const canWrite = EpollEvent.Out | EpollEvent.HangUp | EpollEvent.Error;

/** The part of `PolledLoop` that sockets use. */
interface SocketLoop {
  readonly system: SystemCalls;
  readonly outbox: Outbox;
  readonly isDuringScript: boolean;
  readonly unread: Set<PolledSocket>;
  watch(fd: number, events: number, socket: PolledSocket): boolean;
  unwatch(fd: number): void;
  soon(action: () => void): void;
}

/**
 * A connected socket in our own loop. It is watched for all events from open to close. Edge-triggered events save the
 * system from checking each socket twice, so this class remembers whether there is something to read.
 */
export class PolledSocket implements AcceptedSocket {
  activeIn = 0;
  canPostpone = false;
  private events: ClientSocketEvents | undefined;
  private paused = false;
  /** True if there may be input that the system does not report again. */
  private readable = false;
  /** True if only a read that returns nothing shows that the socket is empty. */
  private readUntilEmpty = false;
  /** True if the peer has stopped sending. */
  private ended = false;
  private writing = false;
  private closed = false;
  /** Number of its last write in the outbox; -1 if there is none. */
  lastGathered = -1;

  constructor(
    private readonly loop: SocketLoop,
    readonly fd: number,
  ) {}

  /** Starts to report events. Returns false if the loop cannot watch the socket; then only its close is reported. */
  open(events: ClientSocketEvents): boolean {
    this.events = events;
    const { In, Out, Urgent, PeerDone, Edge } = EpollEvent;
    const all = In | Out | Urgent | PeerDone | Edge;
    const watched = this.loop.watch(this.fd, all, this);
    if (!watched) this.closeSoon();
    return watched;
  }

  onReady(events: number): number {
    if ((events & moreThanInput) !== 0) this.readUntilEmpty = true;
    if ((events & inputEnds) !== 0) this.ended = true;
    if ((events & ~EpollEvent.Out) !== 0) this.readable = true;
    if (this.writing && (events & canWrite) !== 0) {
      this.writing = false;
      this.events?.onDrain?.();
    }
    if (this.ended && this.paused) this.reportEnd();
    return this.readable ? this.read() : 0;
  }

  /** Returns the number of bytes that a client has sent. */
  private read(): number {
    const { events, fd } = this;
    if (events === undefined || this.paused || this.closed) return 0;
    if (events.acceptsInput?.() === false) {
      this.readAgain();
      return 0;
    }
    const { system, isDuringScript } = this.loop;
    const readBuffer = isDuringScript ? bufferDuringScript : usualBuffer;
    const direct = events.directInput?.();
    const wanted = direct === undefined ? readBytesMax : direct.lengthMax;
    const length =
      direct === undefined
        ? system.receive(fd, readBuffer, 0, wanted)
        : system.receive(fd, direct.bytes, direct.offset, wanted);
    if (length > 0) {
      // Less than was requested: the socket is empty now (epoll(7)).
      if (length < wanted && !this.readUntilEmpty) this.readable = false;
      else this.readAgain();
      if (direct === undefined) events.onData(readBuffer.subarray(0, length));
      else events.onDirectInput?.(length);
      if (this.readable && !this.closed) this.loop.unread.add(this);
      return events.acceptsInput === undefined ? length : 0;
    }
    this.readable = false;
    if (length === 0 && events.onInputEnd?.() === true) return 0;
    if (length === 0 || !isTemporary(system.errno)) this.close(false);
    else {
      this.readUntilEmpty = false;
      this.ended = false;
    }
    return 0;
  }

  get isPaused(): boolean {
    return this.paused;
  }

  get isClosed(): boolean {
    return this.closed;
  }

  /** True if the owner takes input, and does not wait for room to write. */
  get isFlowing(): boolean {
    return !this.paused && !this.writing;
  }

  /** Passes on input that `LazyInput` has read. */
  deliver(bytes: Uint8Array): void {
    this.events?.onData(bytes);
  }

  private readAgain(): void {
    this.loop.soon(() => this.readRest());
  }

  readRest(): void {
    this.loop.unread.delete(this);
    if (this.readable) this.read();
  }

  write(bytes: Uint8Array, offset: number, length: number): number {
    if (this.lastGathered >= 0) this.loop.outbox.flush();
    // Earlier output must be sent first. The caller tries again after `onDrain`.
    if (this.closed || this.writing) return 0;
    const taken = this.loop.system.send(this.fd, bytes, offset, length);
    return taken === length ? taken : this.notAllTaken(taken);
  }

  writeParts(bytes: Uint8Array, parts: readonly number[]): number {
    this.sendNow();
    if (this.closed || this.writing) return 0;
    let length = 0;
    for (let at = 1; at < parts.length; at += 2) length += parts[at]!;
    const taken = this.loop.system.sendParts(this.fd, bytes, parts);
    return taken === length ? taken : this.notAllTaken(taken);
  }

  /**
   * Handles the result of an incomplete send. Returns how many bytes the system has accepted. The rest may be sent
   * again unless the socket has failed.
   */
  private notAllTaken(taken: number): number {
    if (taken < 0 && !isTemporary(this.loop.system.errno)) {
      // What another node has sent before its end still counts. Reading then finds that end.
      if (this.events?.acceptsInput === undefined) this.closeSoon();
      else {
        this.writing = this.readable = this.readUntilEmpty = true;
        this.readAgain();
      }
      return 0;
    }
    this.writing = true;
    return Math.max(0, taken);
  }

  writeSoon(bytes: Uint8Array, offset: number, length: number): boolean {
    if (this.closed || this.writing) return false;
    return this.loop.outbox.take(this, bytes, offset, length);
  }

  sendNow(): void {
    if (this.lastGathered >= 0) this.loop.outbox.flush();
  }

  discard(): void {
    if (this.lastGathered >= 0) this.loop.outbox.discard(this);
  }

  /** Sends the bytes that the outbox has collected for this socket. */
  sendGathered(address: Pointer, bytes: Uint8Array, offset: number, length: number): void {
    if (this.closed) return;
    const result = this.loop.system.sendFrom(this.fd, address, length);
    if (result === length) return;
    const taken = this.notAllTaken(result);
    this.events?.onReturned?.(bytes, offset + taken, length - taken);
  }

  pause(): void {
    this.paused = true;
    if (this.ended) this.loop.soon(() => this.reportEnd());
  }

  private reportEnd(): void {
    if (this.ended && this.paused && !this.closed) this.events?.onPeerDone?.();
  }

  resume(): void {
    if (!this.paused) return;
    this.paused = false;
    if (!this.readable || this.closed) return;
    this.readAgain();
    this.loop.unread.add(this);
  }

  setNoDelay(on: boolean): void {
    this.loop.system.setNoDelay(this.fd, on);
  }

  setKeepAlive(on: boolean, milliseconds: number): void {
    if (on) this.loop.system.setKeepAlive(this.fd, Math.floor(milliseconds / 1000));
  }

  /** Closes the socket. The system still delivers everything that `write` has accepted. */
  end(): void {
    this.sendNow();
    this.close();
  }

  /** Closes the socket in a later turn, because callers do not expect it to close during a write. */
  private closeSoon(): void {
    this.loop.soon(() => this.close());
  }

  private close(mayHaveInput = true): void {
    if (this.closed) return;
    this.closed = true;
    const { loop, fd } = this;
    loop.unwatch(fd);
    loop.unread.delete(this);
    // Closing a socket with unread input resets the connection, and the peer may lose our last reply.
    for (let reads = 0; mayHaveInput && reads < drainReadsMax; reads++) {
      if (loop.system.receive(fd, wasteBuffer, 0, readBytesMax) <= 0) break;
    }
    loop.system.close(fd);
    this.events?.onClose();
  }
}

/**
 * Collects short writes to many sockets while clients are served, and then sends them together. The code of the engine
 * and that of the system's network stack are both larger than the innermost caches, so it is slow to switch between
 * them for every client. All collected writes to one socket are sent as one, for example messages of several publishers
 * to a subscriber. Redis, too, writes replies together before it sleeps.
 */
export class Outbox {
  private readonly bytes = new Uint8Array(outboxBytes);
  private readonly address: number = ptr(this.bytes);
  /** Buffer in which several writes to one socket are joined. */
  private readonly joined = new Uint8Array(outboxBytes);
  private readonly joinedAddress: number = ptr(this.joined);
  private readonly sockets: (OutboxSocket | undefined)[] = [];
  /** For each write: its end offset, and the number of the next write to the same socket (0: none). */
  private readonly ends = new Uint32Array(writesMax);
  private readonly nexts = new Uint32Array(writesMax);
  private count = 0;
  private end = 0;
  /** Writes are collected from when this is set, until `close`. */
  isOpen = false;
  /** Passed before anything is sent. While it is active, writes are collected until the end of the turn. */
  barrier: Pick<ReplyBarrier, "isActive" | "log" | "expectsWriters" | "pass"> | undefined;

  constructor(private readonly system: SystemCalls) {}

  close(): void {
    this.isOpen = false;
    if (this.count > 0) this.flush();
  }

  /**
   * Adds a write. Returns false if the socket must send it itself, after a `flush` if the outbox still has earlier
   * writes of that socket.
   */
  take(socket: OutboxSocket, memory: Uint8Array, offset: number, length: number): boolean {
    if (!this.isOpen || length > writeBytesMax) return false;
    if (this.count === writesMax || this.end + length > outboxBytes) {
      this.flush();
      // The system may not have accepted everything that the socket wrote before.
      return false;
    }
    this.system.copy((this.address + this.end) as Pointer, memory, offset, length);
    this.end += length;
    const last = socket.lastGathered;
    if (last >= 0 && last === this.count - 1) {
      this.ends[last] = this.end;
      return true;
    }
    const index = this.count++;
    if (last >= 0) this.nexts[last] = index;
    // Only the first write to a socket refers to it.
    this.sockets[index] = last >= 0 ? undefined : socket;
    this.ends[index] = this.end;
    this.nexts[index] = 0;
    socket.lastGathered = index;
    return true;
  }

  /** Drops the collected writes of a socket. */
  discard(socket: OutboxSocket): void {
    this.sockets[this.sockets.indexOf(socket)] = undefined;
    socket.lastGathered = -1;
  }

  /** Sends all collected writes, to each socket in the order in which they were made. */
  flush(): void {
    this.barrier?.pass();
    const { count, isOpen } = this;
    // Sockets may close and write during this loop, but must not write to the buffer that is being sent.
    this.isOpen = false;
    this.count = 0;
    this.end = 0;
    for (let index = 0; index < count; index++) {
      const socket = this.sockets[index];
      if (socket === undefined) continue;
      socket.lastGathered = -1;
      if (this.nexts[index] === 0) {
        const start = index === 0 ? 0 : this.ends[index - 1]!;
        const length = (this.ends[index] as number) - start;
        socket.sendGathered((this.address + start) as Pointer, this.bytes, start, length);
      } else {
        const length = this.join(index);
        socket.sendGathered(this.joinedAddress as Pointer, this.joined, 0, length);
      }
    }
    this.isOpen = isOpen;
  }

  /** Joins a write and all later ones to the same socket. Returns their total length in bytes. */
  private join(first: number): number {
    let length = 0;
    let index = first;
    do {
      const start = index === 0 ? 0 : this.ends[index - 1]!;
      const bytes = (this.ends[index] as number) - start;
      this.system.copy((this.joinedAddress + length) as Pointer, this.bytes, start, bytes);
      length += bytes;
      index = this.nexts[index] as number;
    } while (index !== 0);
    return length;
  }
}

/** A `PolledSocket`, or the `TlsSocket` above one. */
export type OutboxSocket = Pick<PolledSocket, "lastGathered" | "sendGathered">;
