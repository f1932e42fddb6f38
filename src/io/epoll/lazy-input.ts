/**
 * Reads the replication stream of a lazy replica, which applies writes in batches (`src/replication/lazy-rules.ts`).
 * Input on this socket does not start an event loop iteration. It is buffered while the loop waits, and delivered at
 * the start of the next iteration, whatever triggers that.
 *
 * The input cannot simply stay in the socket. Linux delays its ACKs for small segments that nobody reads, and a sender
 * stops after one congestion window, which is initially ten segments. The rest of a burst would then wait on the
 * primary's machine for about 40 ms. So the low-water mark (SO_RCVLOWAT) is set below the size of ten minimal writes,
 * and the read that it triggers makes the kernel send its ACK. A closed or reset connection is reported regardless of
 * the mark, and the bytes received before that can still be read.
 */
import { drainMicrotasks } from "bun:jsc";
import type { LazyReading } from "../../node/replication/primary-stream.ts";
import type { PolledSocket } from "./socket.ts";
import { descriptorWord, EpollEvent, type SystemCalls } from "./system-calls.ts";

/** `INCR n` has 21 bytes, and its TLS record 43. */
const lowWaterBytes = { clear: 192, tls: 384 };
const onlyInput = EpollEvent.In | EpollEvent.Out;

/** Reads another ready socket if its input may be able to wait for the next turn (`postponed-input.ts`). */
export type ReadAsleep = (descriptor: number) => "unread" | "postponed" | "urgent";

export class LazyInput {
  private readonly collected: Uint8Array;
  /** The same memory. It is not passed on, because the `slice` of a Buffer makes no copy. */
  private readonly searched: Buffer;
  private length = 0;
  /** A turn begins at this length. It leaves room for the bytes below the low-water mark. */
  private readonly lengthMax: number;

  constructor(
    private readonly system: SystemCalls,
    readonly socket: PolledSocket,
    private readonly reading: LazyReading,
    usesTls: boolean,
    private readonly readAsleep: ReadAsleep,
  ) {
    const lowWater = usesTls ? lowWaterBytes.tls : lowWaterBytes.clear;
    this.collected = new Uint8Array(2 * reading.bytesMax);
    this.searched = Buffer.from(this.collected.buffer);
    this.lengthMax = reading.bytesMax - lowWater;
    system.setLowWater(socket.fd, lowWater);
  }

  /** Takes the place of `SystemCalls.wait`. `catchUp` must follow before anything else runs. */
  wait(epoll: number, milliseconds: number): number {
    if (!this.reading.maySleep()) return 0;
    const { system, socket } = this;
    if (!socket.isFlowing) return system.wait(epoll, milliseconds);
    const { events } = system;
    const { fd } = socket;
    const endMs = performance.now() + milliseconds;
    for (let leftMs = milliseconds; ;) {
      const count = system.wait(epoll, leftMs);
      if (count !== 1 || events[0] !== onlyInput) return count;
      const descriptor = events[descriptorWord] as number;
      if (descriptor !== fd) {
        const outcome = this.readAsleep(descriptor);
        if (outcome !== "postponed") return outcome === "unread" ? count : 0;
      } else if (!this.collect()) return count;
      leftMs = Math.ceil(endMs - performance.now());
      if (leftMs <= 0) return count;
    }
  }

  /** Moves input from the socket to the buffer. Returns true if it may wait there. */
  private collect(): boolean {
    const { system, socket, collected } = this;
    const length = system.receive(
      socket.fd,
      collected,
      this.length,
      collected.length - this.length,
    );
    if (length <= 0) return false;
    this.length += length;
    return this.length < this.lengthMax && !this.hasWakeMark(length);
  }

  /** Searches the bytes of the last read. The mark may have begun in the read before it. */
  private hasWakeMark(readBytes: number): boolean {
    const { wakeMark } = this.reading;
    const start = Math.max(this.length - readBytes - wakeMark.length, 0);
    return this.searched.subarray(start, this.length).includes(wakeMark);
  }

  /**
   * Passes on what was collected, and what has arrived since. The socket itself handles errors and the end of input.
   */
  catchUp(): void {
    const { system, socket, collected } = this;
    if (socket.isPaused) return;
    const room = collected.length - this.length;
    const rest = room === 0 ? 0 : system.receive(socket.fd, collected, this.length, room);
    const length = this.length + Math.max(rest, 0);
    if (length === 0) return;
    this.length = 0;
    socket.deliver(collected.subarray(0, length));
    if (length === collected.length) socket.onReady(EpollEvent.In);
    // The built-in TLS library may pass on its plaintext in a task.
    drainMicrotasks();
  }
}
