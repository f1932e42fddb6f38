/** Bindings for the Linux system calls that our own epoll loop uses. */
import { FFIType, type Pointer, ptr, read } from "bun:ffi";
import { latin1Part } from "../../base/bytes/bytes.ts";
import { systemFunctions } from "../system-library.ts";

/** Constants of the Linux interface, the same on x64 and arm64. */
export enum Errno {
  EINTR = 4,
  EAGAIN = 11,
  EINVAL = 22,
  ECONNABORTED = 103,
  EALREADY = 114,
  EINPROGRESS = 115,
}

export enum EpollEvent {
  In = 0x1,
  /** Out-of-band data has arrived (MSG_OOB). */
  Urgent = 0x2,
  Out = 0x4,
  Error = 0x8,
  HangUp = 0x10,
  /** The peer has stopped sending. */
  PeerDone = 0x2000,
  /** Edge-triggered: reported once, until something new happens. */
  Edge = 0x80000000,
}

const EPOLL_CTL_ADD = 1;
const EPOLL_CTL_DEL = 2;
const EPOLL_CLOEXEC = 0o2000000;
/** System call numbers of recvfrom(2) and sendto(2). */
const SYS = process.arch === "x64" ? { recvfrom: 45, sendto: 44 } : { recvfrom: 207, sendto: 206 };
export const SOCK_NONBLOCK = 0o4000;
export const SOCK_CLOEXEC = 0o2000000;
const MSG_DONTWAIT = 0x40;
const MSG_NOSIGNAL = 0x4000;
export const AF_INET = 2;
export const AF_INET6 = 10;
const INET6_ADDRSTRLEN = 46;
const SOL_SOCKET = 1;
const SO_KEEPALIVE = 9;
const SO_RCVLOWAT = 18;
const IPPROTO_TCP = 6;
const TCP_NODELAY = 1;
const PR_SET_TIMERSLACK = 29;
const TCP_KEEPIDLE = 4;
const TCP_KEEPINTVL = 5;
const TCP_KEEPCNT = 6;

/** The layout of `struct epoll_event`, which is packed on x64 only. */
export const eventWords = process.arch === "x64" ? 3 : 4;
export const descriptorWord = process.arch === "x64" ? 1 : 2;

/** Maximum number of pairs for `sendParts`. */
const partsMax = 3;
/** The runtime moves the memory of an array up to this length when a view of it is made. */
const movableBytesMax = 1000;

const { i32, i64_fast, ptr: pointer, u64_fast } = FFIType;

const functions = {
  epoll_create1: { args: [i32], returns: i32 },
  epoll_ctl: { args: [i32, i32, i32, pointer], returns: i32 },
  epoll_wait: { args: [i32, pointer, i32, i32], returns: i32 },
  accept4: { args: [i32, pointer, pointer, i32], returns: i32 },
  syscall: { args: [i32, i32, pointer, u64_fast, i32, pointer, i32], returns: i64_fast },
  sendmsg: { args: [i32, pointer, i32], returns: i64_fast },
  close: { args: [i32], returns: i32 },
  memcpy: { args: [pointer, pointer, u64_fast], returns: FFIType.void },
  usleep: { args: [i32], returns: i32 },
  prctl: { args: [i32, u64_fast, u64_fast, u64_fast, u64_fast], returns: i32 },
  setsockopt: { args: [i32, i32, i32, pointer, i32], returns: i32 },
  getsockname: { args: [i32, pointer, pointer], returns: i32 },
  inet_ntop: { args: [i32, pointer, pointer, i32], returns: pointer },
  __errno_location: { args: [], returns: pointer },
} as const;

type Functions = NonNullable<ReturnType<typeof systemFunctions<typeof functions>>>;

export interface SocketAddress {
  readonly address: string;
  readonly port: number;
}

/**
 * The system calls of the socket loop, called directly in the C library: docs/contributing/engine.md, "Sockets". Calls
 * allocate nothing. After a result below 0, `errno` has the error number until the next call.
 *
 * Reading and writing bypass the library's wrappers. Those are cancellation points, which costs two atomic operations
 * per call in a process with threads.
 */
export class SystemCalls {
  /** Maximum number of events that one `wait` returns. */
  static readonly eventsMax = 512;

  /** What the last `wait` has found: `eventWords` for each descriptor. The first has its events. */
  readonly events = new Uint32Array(SystemCalls.eventsMax * eventWords);
  private readonly eventsPtr = ptr(this.events);
  // These have their own ArrayBuffer, because the memory of a small typed array may move.
  private readonly event = new Uint32Array(new ArrayBuffer(eventWords * 4));
  private readonly eventPtr = ptr(this.event);
  private readonly option = new Int32Array(new ArrayBuffer(4));
  private readonly optionPtr = ptr(this.option);
  private readonly name = new Uint8Array(new ArrayBuffer(128));
  private readonly namePtr = ptr(this.name);
  private readonly nameLength = new Uint32Array(new ArrayBuffer(4));
  private readonly nameLengthPtr = ptr(this.nameLength);
  /** A `struct msghdr` of seven fields, followed by its `struct iovec`s. */
  private readonly message = new BigUint64Array(new ArrayBuffer(8 * (7 + 2 * partsMax)));
  private readonly messagePtr = ptr(this.message);
  private readonly text = new Uint8Array(INET6_ADDRSTRLEN);
  private readonly errnoPtr: Pointer;
  private heldMemory: Uint8Array | undefined;
  private heldPtr = 0;

  private constructor(private readonly library: Functions) {
    this.errnoPtr = library.__errno_location() as Pointer;
  }

  /** Returns undefined if the C library cannot be called. */
  static open(): SystemCalls | undefined {
    if (process.platform !== "linux") return undefined;
    const library = systemFunctions(functions);
    return library === undefined ? undefined : new SystemCalls(library);
  }

  get errno(): number {
    return read.i32(this.errnoPtr, 0);
  }

  /** Sleeps for the whole time, whatever happens. Without `exactNaps` the system adds about fifty microseconds. */
  nap(microseconds: number): void {
    this.library.usleep(microseconds);
  }

  exactNaps(): void {
    this.library.prctl(PR_SET_TIMERSLACK, 1000, 0, 0, 0);
  }

  // epoll(7).

  createEpoll(): number {
    return this.library.epoll_create1(EPOLL_CLOEXEC);
  }

  watch(epoll: number, descriptor: number, events: number): boolean {
    return this.control(epoll, EPOLL_CTL_ADD, descriptor, events);
  }

  unwatch(epoll: number, descriptor: number): boolean {
    return this.control(epoll, EPOLL_CTL_DEL, descriptor, 0);
  }

  private control(epoll: number, operation: number, descriptor: number, events: number): boolean {
    this.event[0] = events;
    this.event[descriptorWord] = descriptor;
    return this.library.epoll_ctl(epoll, operation, descriptor, this.eventPtr) === 0;
  }

  /** Waits up to `milliseconds`. Returns how many descriptors are ready; `events` describes them. */
  wait(epoll: number, milliseconds: number): number {
    return this.library.epoll_wait(epoll, this.eventsPtr, SystemCalls.eventsMax, milliseconds);
  }

  // Sockets.

  /** Returns the descriptor of the next connection, in non-blocking mode. `peerName` returns its peer's address. */
  accept(listener: number): number {
    this.nameLength[0] = this.name.length;
    return this.library.accept4(
      listener,
      this.namePtr,
      this.nameLengthPtr,
      SOCK_NONBLOCK | SOCK_CLOEXEC,
    );
  }

  /** Returns the peer address of the last accepted connection. */
  peerName(): SocketAddress {
    return this.nameText();
  }

  localName(descriptor: number): SocketAddress {
    this.nameLength[0] = this.name.length;
    this.library.getsockname(descriptor, this.namePtr, this.nameLengthPtr);
    return this.nameText();
  }

  private nameText(): SocketAddress {
    const { name } = this;
    const family = (name[0] as number) | ((name[1] as number) << 8);
    if (family !== AF_INET && family !== AF_INET6) return { address: "", port: 0 };
    const port = ((name[2] as number) << 8) | (name[3] as number);
    if (family === AF_INET) return { address: `${name[4]}.${name[5]}.${name[6]}.${name[7]}`, port };
    this.library.inet_ntop(family, ptr(name, 8), ptr(this.text), this.text.length);
    return { address: latin1Part(this.text, 0, this.text.indexOf(0)), port };
  }

  /** Reads up to `length` bytes to `offset` of `memory`. Returns 0 when the peer has stopped sending. */
  receive(descriptor: number, memory: Uint8Array, offset: number, length: number): number {
    const at = this.at(memory, offset);
    const { syscall } = this.library;
    return syscall(SYS.recvfrom, descriptor, at, length, MSG_DONTWAIT, null, 0) as number;
  }

  /** Returns how many bytes the system has accepted. */
  send(descriptor: number, memory: Uint8Array, offset: number, length: number): number {
    return this.sendFrom(descriptor, this.at(memory, offset), length);
  }

  sendFrom(descriptor: number, address: Pointer, length: number): number {
    const flags = MSG_NOSIGNAL | MSG_DONTWAIT;
    return this.library.syscall(SYS.sendto, descriptor, address, length, flags, null, 0) as number;
  }

  /** Sends pairs of offset and length in `memory`. Returns how many bytes the system has accepted. */
  sendParts(descriptor: number, memory: Uint8Array, parts: readonly number[]): number {
    const { message, messagePtr } = this;
    message[2] = BigInt(messagePtr + 8 * 7);
    message[3] = BigInt(parts.length / 2);
    for (let at = 0; at < parts.length; at += 2) {
      message[7 + at] = BigInt(this.at(memory, parts[at]!));
      message[8 + at] = BigInt(parts[at + 1]!);
    }
    return this.library.sendmsg(descriptor, messagePtr, MSG_NOSIGNAL | MSG_DONTWAIT) as number;
  }

  /** Copies bytes without creating objects, as `set` and `subarray` would. */
  copy(target: Pointer, memory: Uint8Array, offset: number, length: number): void {
    this.library.memcpy(target, this.at(memory, offset), length);
  }

  close(descriptor: number): void {
    this.library.close(descriptor);
  }

  setNoDelay(descriptor: number, on: boolean): void {
    this.setOption(descriptor, IPPROTO_TCP, TCP_NODELAY, on ? 1 : 0);
  }

  /**
   * Sends the first probe after `seconds` without traffic, then three more within the same time again (anetKeepAlive).
   */
  setKeepAlive(descriptor: number, seconds: number): void {
    this.setOption(descriptor, SOL_SOCKET, SO_KEEPALIVE, 1);
    this.setOption(descriptor, IPPROTO_TCP, TCP_KEEPIDLE, seconds);
    this.setOption(descriptor, IPPROTO_TCP, TCP_KEEPINTVL, Math.max(1, Math.floor(seconds / 3)));
    this.setOption(descriptor, IPPROTO_TCP, TCP_KEEPCNT, 3);
  }

  /** `wait` reports input only when the socket has this many bytes. `receive` still returns fewer. */
  setLowWater(descriptor: number, bytes: number): void {
    this.setOption(descriptor, SOL_SOCKET, SO_RCVLOWAT, bytes);
  }

  private setOption(descriptor: number, level: number, name: number, value: number): void {
    this.option[0] = value;
    this.library.setsockopt(descriptor, level, name, this.optionPtr, 4);
  }

  /**
   * Returns the address of `offset` in an array. To get it from the runtime costs as much as a call, so that of the
   * last array is kept, which is usually the engine's memory.
   */
  private at(memory: Uint8Array, offset: number): Pointer {
    if (memory !== this.heldMemory) {
      this.heldMemory = memory.length > movableBytesMax ? memory : undefined;
      // An empty array has no address, and none is needed.
      this.heldPtr = memory.length === 0 ? this.eventPtr : ptr(memory);
    }
    return (this.heldPtr + offset) as Pointer;
  }
}

/** Returns true if a call that failed with this error may succeed later. */
export function isTemporary(errno: number): boolean {
  return errno === Errno.EAGAIN || errno === Errno.EINTR;
}
