/**
 * Monitors the disk that holds a box's directory, so that the keeper can move primaries off a box whose disk is
 * failing.
 */

import { accessSync, constants, statfsSync, statSync } from "node:fs";
import { access, open, unlink } from "node:fs/promises";
import { join } from "node:path";
import { attempt } from "../base/attempt.ts";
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
/** A routine probe that is due waits until no node has synced new data for this long. */
const SYNC_COUNTS_MS = 15_000;
/** Syncs into reserved space succeed even if a quota forbids new files, so they cannot replace all probes. */
const PROBE_EVERY_MS_MAX = 600_000;

/** The last successful sync of new data in a node's append-only file. */
export interface NodeSync {
  readonly folder: string;
  readonly ageMs: number;
}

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
  /** The free space at the last check, in coarse steps so that reports rarely change. Undefined if it is unknown. */
  freeBytes: number | undefined;
  private isFull = false;
  /** A suspicion lasts until a probe has begun, because the node that raised it may die before one is due. */
  private isSuspect = false;
  private probedMs = Number.NEGATIVE_INFINITY;
  /** Until this time, the sync of a node counts as proof that the disk works. */
  private provenUntilMs = Number.NEGATIVE_INFINITY;
  /** The disk problem that the last probe found, if any. */
  private finding: string | undefined;
  /** The system call that the running probe is waiting for. Undefined between probes. */
  private call: Call | undefined;

  constructor(
    private readonly directory: string,
    private readonly lastSyncs: () => readonly NodeSync[] = () => [],
  ) {}

  /**
   * Returns the disk's problem as a phrase to print after the box's name, such as "has a full disk", or undefined if
   * the disk works. Must be called in each round. Write probes run in the background, so their result is returned by a
   * later call.
   */
  trouble(nowMs: number, isSuspect: boolean): string | undefined {
    if (this.isReadOnly()) return READ_ONLY;
    const roomBytes = freeRoom(this.directory);
    this.freeBytes = roomBytes === Infinity ? undefined : roomBytes - (roomBytes % ROOM_BYTES_MIN);
    this.isFull = roomBytes < ROOM_BYTES_MIN * (this.isFull ? 2 : 1);
    const { call } = this;
    if (call?.hasThread) {
      call.sinceMs ??= nowMs;
      call.isLate = nowMs - call.sinceMs >= CALL_WITHIN_MS;
      if (call.isLate) this.finding = SILENT;
    }
    // A full disk is judged by its free space alone, so it needs no probe.
    if (this.isFull) return FULL_DISK;
    this.isSuspect ||= isSuspect;
    if (call === undefined && this.needsProbe(nowMs)) {
      this.probedMs = nowMs;
      this.isSuspect = false;
      void this.probe();
    }
    return this.finding;
  }

  private needsProbe(nowMs: number): boolean {
    const ageMs = nowMs - this.probedMs;
    if (this.isSuspect || this.finding) return ageMs >= SUSPECT_PROBE_EVERY_MS;
    if (ageMs < PROBE_EVERY_MS) return false;
    if (ageMs >= PROBE_EVERY_MS_MAX) return true;
    if (nowMs >= this.provenUntilMs)
      this.provenUntilMs = nowMs + (attempt(() => this.proofLeftMs()) ?? 0);
    return nowMs >= this.provenUntilMs;
  }

  /**
   * Returns for how much longer the nodes' syncs can stand in for a probe. A sync does not show that files can be
   * created, so this also checks the permissions and the free inodes. Throws the file system's errors.
   */
  private proofLeftMs(): number {
    const { directory } = this;
    const recent = this.lastSyncs().filter(({ ageMs }) => ageMs < SYNC_COUNTS_MS);
    if (recent.length === 0) return 0;
    accessSync(directory, constants.W_OK);
    const { files, ffree } = statfsSync(directory);
    if (files > 0 && ffree === 0) return 0;
    const { dev } = statSync(directory);
    const onThisDisk = recent.filter(({ folder }) => statSync(folder).dev === dev);
    return Math.max(0, ...onThisDisk.map(({ ageMs }) => SYNC_COUNTS_MS - ageMs));
  }

  private isReadOnly(): boolean {
    try {
      accessSync(this.directory, constants.W_OK);
      return false;
    } catch (error) {
      return codeOf(error) === "EROFS";
    }
  }

  /**
   * Writes, syncs and deletes a small file. All calls are asynchronous, because on a hanging disk even `open` blocks.
   */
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
