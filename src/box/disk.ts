/**
 * Monitors the disk that holds a box's directory, so that the keeper can move primaries off a box whose disk is
 * failing.
 */

import { accessSync, constants } from "node:fs";
import { access, open, unlink } from "node:fs/promises";
import { join } from "node:path";
import { FULL_DISK } from "../health/box-phrases.ts";
import { freeRoom } from "../io/files/disk.ts";
import { codeOf, isShortage } from "../io/system-error.ts";

const READ_ONLY = "has a read-only disk";
const SILENT = "has a disk that does not respond";

export const PROBE_FILE = ".atoll-probe";
/**
 * A disk counts as full when its free space drops below this, and until it has twice as much again. The hysteresis
 * keeps the status from flapping.
 */
export const ROOM_BYTES_MIN = 4 * 1024 * 1024;
/** Probes are rare, because each write wears a memory card. */
const PROBE_EVERY_MS = 60_000;
const SUSPECT_PROBE_EVERY_MS = 2_000;
const CALL_WITHIN_MS = 2_000;

/** One system call of a probe. */
interface Call {
  /**
   * False while the call may still be queued in the thread pool, which hanging DNS lookups can fill. Time spent in that
   * queue must not be blamed on the disk.
   */
  hasThread: boolean;
  sinceMs?: number;
  isLate?: boolean;
}

export class DiskWatch {
  private isFull = false;
  /** A suspicion lasts until a probe has begun, because the node that raised it may die before one is due. */
  private isSuspect = false;
  private probedMs = Number.NEGATIVE_INFINITY;
  /** The disk problem that the last probe found, if any. */
  private finding: string | undefined;
  /** The system call that the running probe is waiting for. Undefined between probes. */
  private call: Call | undefined;

  constructor(private readonly directory: string) {}

  /**
   * Returns the disk's problem as a phrase to print after the box's name, such as "has a full disk", or undefined if
   * the disk works. Must be called in each round. Write probes run in the background, so their result is returned by a
   * later call.
   */
  trouble(nowMs: number, isSuspect: boolean): string | undefined {
    if (this.isReadOnly()) return READ_ONLY;
    this.isFull = freeRoom(this.directory) < ROOM_BYTES_MIN * (this.isFull ? 2 : 1);
    const { call } = this;
    if (call?.hasThread) {
      call.sinceMs ??= nowMs;
      call.isLate = nowMs - call.sinceMs >= CALL_WITHIN_MS;
      if (call.isLate) this.finding = SILENT;
    }
    // A full disk is judged by its free space alone, so it needs no probe.
    if (this.isFull) return FULL_DISK;
    this.isSuspect ||= isSuspect;
    const everyMs = this.isSuspect || this.finding ? SUSPECT_PROBE_EVERY_MS : PROBE_EVERY_MS;
    if (call === undefined && nowMs - this.probedMs >= everyMs) {
      this.probedMs = nowMs;
      this.isSuspect = false;
      void this.probe();
    }
    return this.finding;
  }

  private isReadOnly(): boolean {
    try {
      accessSync(this.directory, constants.W_OK);
      return false;
    } catch (error) {
      return codeOf(error) === "EROFS";
    }
  }

  /** Writes, syncs and deletes a small file. All calls are asynchronous, because on a hanging disk even `open` blocks. */
  private async probe(): Promise<void> {
    const path = join(this.directory, PROBE_FILE);
    let wasLate = false;
    const timed = <Result>(running: Promise<Result>): Promise<Result> => {
      const call: Call = { hasThread: false };
      this.call = call;
      // The thread pool starts calls in order. So once a later call has returned, this one has a thread.
      const onThread = (): void => {
        call.hasThread = true;
      };
      access("/proc").then(onThread, onThread);
      return running.finally(() => {
        wasLate ||= call.isLate === true;
      });
    };
    try {
      const file = await timed(open(path, "w"));
      try {
        await timed(file.write("\n"));
        await timed(file.sync());
      } finally {
        await timed(file.close());
      }
      await timed(unlink(path));
      this.finding = wasLate ? SILENT : undefined;
    } catch (error) {
      if (!isShortage(error)) this.finding = clauseOf(codeOf(error));
    }
    this.call = undefined;
  }
}

function clauseOf(code: string): string {
  if (code === "ENOSPC" || code === "EDQUOT") return FULL_DISK;
  return code === "EROFS" ? READ_ONLY : `has a failing disk (${code})`;
}
