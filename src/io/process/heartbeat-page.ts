/**
 * A page of memory shared between a node and the box process that supervises it. Each side writes its heartbeat there,
 * and reads the other's only when it is awake anyway, so heartbeats cause no wake-ups.
 *
 * The node creates the page with memfd_create(2), so it has no file on disk and disappears with the processes. The box
 * opens it through /proc, which only the node's own user may do. Each word has one writer, and is read and written
 * atomically.
 *
 * A primary also records there how far it has confirmed writes. The box reads that after the primary's process has
 * ended.
 */

import { FFIType, ptr } from "bun:ffi";
import { ftruncateSync, readlinkSync } from "node:fs";
import { attempt } from "../../base/attempt.ts";
import type { ConfirmedPoint } from "../../base/redis/deaths.ts";
import { systemFunctionsOnDemand } from "../system-library.ts";

/** A box may take over the nodes of another release, so the layout may only grow under this name. */
const NAME = "atoll-heartbeat-1";
const Word = { changeCount: 0, nodeTime: 1, boxTime: 2, historyTag: 3, syncTime: 6 } as const;
/** The index of the confirmed offset among the page's doubles. */
const OFFSET_INDEX = 2;
const PAGE_BYTES = 28;
const MFD_CLOEXEC = 1;
/** Nobody can set this clock, all processes read the same, and it goes on while the machine is suspended. */
const CLOCK_BOOTTIME = 7;

const library = systemFunctionsOnDemand({
  memfd_create: { args: [FFIType.ptr, FFIType.u32], returns: FFIType.i32 },
  clock_gettime: { args: [FFIType.i32, FFIType.ptr], returns: FFIType.i32 },
});

export class HeartbeatPage {
  /** A `struct timespec`. It has its own ArrayBuffer, because the memory of a small typed array may move. */
  private readonly time = new Uint32Array(new ArrayBuffer(16));
  private readonly timePtr = ptr(this.time);
  private takenBoxTime = 0;

  private constructor(
    /** The number of the page's file in the node's process. */
    readonly descriptor: number,
    private readonly words: Int32Array,
    private readonly doubles: Float64Array,
    private readonly system: NonNullable<ReturnType<typeof library>>,
  ) {}

  /** For a node. Returns undefined if the system does not allow it. */
  static create(): HeartbeatPage | undefined {
    const descriptor = library()?.memfd_create(Buffer.from(`${NAME}\0`), MFD_CLOEXEC) ?? -1;
    if (descriptor < 0) return undefined;
    attempt(() => ftruncateSync(descriptor, PAGE_BYTES));
    return HeartbeatPage.open("self", descriptor);
  }

  /** For a box. Returns undefined if that file cannot be opened, or is no such page. */
  static open(pid: number | "self", descriptor: number): HeartbeatPage | undefined {
    const system = library();
    const path = `/proc/${pid}/fd/${descriptor}`;
    return attempt(() => {
      if (system === undefined || readlinkSync(path) !== `/memfd:${NAME} (deleted)`)
        return undefined;
      const { buffer, length } = Bun.mmap(path);
      const words = new Int32Array(buffer, 0, Math.floor(length / 4));
      const doubles = new Float64Array(buffer, 0, Math.floor(length / 8));
      return new HeartbeatPage(descriptor, words, doubles, system);
    });
  }

  /** The count is written first, and must be read last. A recent time then never vouches for an older count. */
  beatAsNode(changeCount: number): void {
    Atomics.store(this.words, Word.changeCount, changeCount);
    Atomics.store(this.words, Word.nodeTime, this.nowMs());
  }

  get nodeAgeMs(): number {
    return this.ageOf(Atomics.load(this.words, Word.nodeTime));
  }

  get changeCount(): number {
    return Atomics.load(this.words, Word.changeCount);
  }

  /** Says that the node has just synced new data, which spares the box a test of its disk. */
  noteSync(): void {
    Atomics.store(this.words, Word.syncTime, this.nowMs());
  }

  /** Undefined if the node has not synced yet. */
  get syncAgeMs(): number | undefined {
    const time = this.words[Word.syncTime];
    return time ? this.ageOf(time) : undefined;
  }

  /** Says that the box's last instructions were still right `ageMs` ago. */
  beatAsBox(ageMs: number): void {
    Atomics.store(this.words, Word.boxTime, this.nowMs() - ageMs);
  }

  /** Returns the age of the box's heartbeat, or undefined if there has been none since the last call. */
  takeBoxAgeMs(): number | undefined {
    const time = Atomics.load(this.words, Word.boxTime);
    if (time === this.takenBoxTime) return undefined;
    this.takenBoxTime = time;
    return this.ageOf(time);
  }

  /** The process may be killed between any two stores, so a tag never stands beside the offset of another history. */
  confirm(historyTag: number, offset: number): void {
    const isNew = this.words[Word.historyTag] !== (historyTag | 0);
    if (isNew) Atomics.store(this.words, Word.historyTag, 0);
    this.doubles[OFFSET_INDEX] = offset;
    if (isNew) Atomics.store(this.words, Word.historyTag, historyTag);
  }

  /** Undefined if the node has never been a primary. */
  get confirmed(): ConfirmedPoint | undefined {
    const historyTag = (this.words[Word.historyTag] ?? 0) >>> 0;
    const offset = this.doubles[OFFSET_INDEX];
    return historyTag === 0 || offset === undefined ? undefined : { historyTag, offset };
  }

  /** Times are stored modulo 2^32 milliseconds. One from the future therefore counts as very old. */
  private ageOf(time: number): number {
    return (this.nowMs() - time) >>> 0;
  }

  private nowMs(): number {
    this.system.clock_gettime(CLOCK_BOOTTIME, this.timePtr);
    return (this.time[0] as number) * 1000 + Math.floor((this.time[2] as number) / 1e6);
  }
}
