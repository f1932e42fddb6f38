/** An incremental file that is open for writing on the real file system. `append-files.ts` opens it. */
import {
  fdatasync,
  fdatasyncSync,
  fstatSync,
  ftruncateSync,
  openSync,
  statSync,
  writeSync,
} from "node:fs";
import { attempt } from "../../base/attempt.ts";
import { type AppendFile, pageBytes } from "../../node/persistence/append-files.ts";
import type { FileSum } from "../../persistence/file-sum.ts";
import { reserveSign } from "../../persistence/reserve-format.ts";
import { codeOf, isOutOfRoom, systemErrorText } from "../system-error.ts";
import { failureOf } from "./disk.ts";
import { closeLater, expectClose, writeAll } from "./disk-steps.ts";

/**
 * Linux reports a failed write to the disk once for each time that the file was opened, to whichever sync asks first.
 * Another sync on that descriptor succeeds, though the bytes are lost. So syncs that may overlap never share one.
 */
export class DiskAppendFile implements AppendFile {
  /** The `sync` calls that have not ended. The first one is running. */
  private readonly syncs: ((failure: string | undefined) => void)[] = [];
  lacksRoom = false;
  sum: FileSum | undefined;
  private syncFailure: string | undefined;
  private closed = false;
  /** Set if `close` had to wait for a sync. */
  private onSyncsEnded: (() => void) | undefined;
  /** True while a part of a failed write is in the file. It would hide all commands that follow. */
  private isTorn = false;
  reservedBytes = 0;
  /** Writes into the reserved space. The other descriptors can only append. */
  private overwriter: { readonly descriptor: number; readonly page: Uint8Array } | undefined;
  /** True once the file was found shorter than this process has made it. */
  private wasCut = false;

  constructor(
    private readonly descriptor: number,
    public length: number,
    private readonly backgroundDescriptor: number,
    private readonly place: { readonly path: Buffer; readonly inode: number },
  ) {}

  isInPlace(): boolean {
    const found = attempt(() => statSync(this.place.path));
    if (found?.ino !== this.place.inode) return false;
    this.noteSize(found.size);
    return !this.wasCut;
  }

  /** Must be called before anything that sets the size anew, which would hide a truncation by another program. */
  private noteSize(size: number): void {
    this.wasCut ||= size < this.length + this.reservedBytes;
  }

  reserve(filler: Uint8Array): boolean {
    if (this.isTorn || !this.isInPlace()) return false;
    const failure = failureOf(() => {
      this.overwriter ??= {
        descriptor: openSync(this.place.path, "r+"),
        page: new Uint8Array(pageBytes),
      };
      // Linux may cache a large write as one unit, and then handles that whole unit for each small change.
      for (let at = 0; at < filler.length;) {
        const count = (filler.length - at) % pageBytes || pageBytes;
        const written = writeSync(this.descriptor, filler, at, count);
        this.setReserved(this.reservedBytes + written);
        at += written;
      }
    });
    return failure === undefined;
  }

  trim(): void {
    try {
      this.cutToLength();
    } catch (reason) {
      this.syncFailure ??= this.noteFailure(reason);
    }
  }

  private setReserved(bytes: number): void {
    this.reservedBytes = bytes;
    if (this.sum !== undefined) this.sum.reservedEnd = bytes > 0 ? this.length + bytes : 0;
  }

  append(bytes: Uint8Array): string | undefined {
    try {
      if (this.isTorn) this.cutToLength();
      this.write(bytes);
      this.sum?.add(bytes, this.length);
      this.length += bytes.length;
      this.setReserved(Math.max(0, this.reservedBytes - bytes.length));
      return undefined;
    } catch (reason) {
      this.isTorn = true;
      failureOf(() => this.cutToLength());
      return this.noteFailure(reason);
    }
  }

  private write(bytes: Uint8Array): void {
    const { overwriter, reservedBytes, length } = this;
    if (overwriter === undefined || reservedBytes === 0) {
      writeAll(this.descriptor, bytes, length);
      return;
    }
    const count = bytes.length + 1;
    if (count >= reservedBytes) this.noteSize(fstatSync(this.descriptor).size);
    if (count > reservedBytes) {
      writeAll(overwriter.descriptor, bytes, length);
      return;
    }
    // The same write moves the sign to the new beginning of the reserved space.
    const signed = count <= pageBytes ? overwriter.page.subarray(0, count) : new Uint8Array(count);
    signed.set(bytes);
    signed[bytes.length] = reserveSign;
    writeAll(overwriter.descriptor, signed, length);
  }

  private noteFailure(reason: unknown): string {
    this.lacksRoom = isOutOfRoom(reason) || codeOf(reason) === "EFBIG";
    return systemErrorText(reason);
  }

  private cutToLength(): void {
    const { size } = fstatSync(this.descriptor);
    this.noteSize(size);
    ftruncateSync(this.descriptor, Math.min(size, this.length));
    this.setReserved(0);
    this.isTorn = false;
  }

  syncNow(): string | undefined {
    try {
      if (this.syncFailure === undefined) fdatasyncSync(this.descriptor);
    } catch (reason) {
      this.syncFailure = this.noteFailure(reason);
    }
    return this.syncFailure;
  }

  sync(done: (failure: string | undefined) => void): void {
    if (this.syncs.push(done) === 1) this.runSync();
  }

  private runSync(): void {
    fdatasync(this.backgroundDescriptor, (reason) => {
      if (reason) this.syncFailure ??= this.noteFailure(reason);
      const done = this.syncs.shift();
      if (this.syncs.length > 0) this.runSync();
      else if (this.closed) this.closeDescriptors();
      done?.(this.syncFailure);
    });
  }

  close(): void {
    if (this.closed) return;
    this.closed = true;
    if (this.syncs.length === 0) this.closeDescriptors();
    else this.onSyncsEnded = expectClose();
  }

  private closeDescriptors(): void {
    closeLater(this.descriptor);
    closeLater(this.backgroundDescriptor);
    if (this.overwriter !== undefined) closeLater(this.overwriter.descriptor);
    this.onSyncsEnded?.();
  }
}
