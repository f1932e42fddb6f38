/** A small disk of its own for a folder: ext4 on a loop device. It fails as real ones do. It needs root. */
import { dlopen, ptr } from "bun:ffi";
import {
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmdirSync,
  rmSync,
  statfsSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { basename, join } from "node:path";
import { overwrite } from "../../../src/io/files/append-files.ts";
import { freeRoom } from "../../../src/io/files/disk.ts";
import { codeOf } from "../../../src/io/system-error.ts";
import { missingNeed, missingRoot } from "../run/needs.ts";
import { until } from "../servers/server.ts";

/** In memory, so that the machine's own disk causes no delays. */
const IMAGES = "/dev/shm";
const MEGABYTES = 256;
const FILL_PASSES_MAX = 10;
/** With small blocks, a full disk refuses an append soon. */
const BLOCK_BYTES = 1024;
/** EXT4_IOC_SHUTDOWN with EXT4_GOING_FLAGS_NOLOGFLUSH: nothing more is written, not even the journal. */
const SHUTDOWN = { request: 0x8004587d, flags: 2 };
const LOOP_MAJOR = 7;
/** Positions in the statistics of a block device. */
const STAT = { writtenSectors: 6, flushes: 15 };

function must(...command: string[]): string {
  const run = Bun.spawnSync(command);
  if (!run.success) throw new Error(`${command.join(" ")}: ${String(run.stderr).trim()}`);
  return String(run.stdout).trim();
}

/** Returns why there can be no such disks here, or undefined if there can. */
export function missingDisks(): string | undefined {
  const probe = { command: ["losetup", "--find"], what: "loop devices" };
  return missingRoot ?? missingNeed({ programs: ["mkfs.ext4", "fsfreeze", "fallocate"], probe });
}

let disks = 0;

function newImagePath(imageFolder: string): string {
  return join(imageFolder, `atoll-disk-${process.pid}-${disks++}`);
}

export class TestDisk {
  private isFilled = false;
  private readonly image: string;
  private readonly filler: string;

  /** Creates the folder. */
  constructor(
    private readonly directory: string,
    blockBytes = BLOCK_BYTES,
    private readonly megabytes = MEGABYTES,
    imageFolder = IMAGES,
  ) {
    removeLeftovers(imageFolder);
    this.image = newImagePath(imageFolder);
    this.filler = join(directory, ".filler");
    // Otherwise the kernel clears the inode tables in the background, which would count as the test's writes.
    const options = ["-q", "-m", "0", "-E", "lazy_itable_init=0"];
    must("mkfs.ext4", ...options, "-b", String(blockBytes), this.image, `${megabytes}M`);
    this.mount();
    rmdirSync(join(directory, "lost+found"));
    must("sync", "--file-system", directory);
  }

  /** The counters of the block device, which include the journal. They do not begin at zero. */
  get written(): { bytes: number; flushes: number } {
    const { dev } = statSync(this.directory);
    const minor = (dev & 0xff) | ((dev >>> 12) & 0xfff00);
    const line = readFileSync(`/sys/dev/block/${LOOP_MAJOR}:${minor}/stat`, "utf8");
    const fields = line.trim().split(/\s+/).map(Number);
    return { bytes: 512 * fields[STAT.writtenSectors], flushes: fields[STAT.flushes] };
  }

  /** Allocates the whole image now, so that its memory is not charged to the processes that write to the disk. */
  preallocate(): void {
    must("fallocate", "--length", `${this.megabytes}M`, this.image);
  }

  /** Drops all that was not synced, and mounts the disk again. No process may use it. */
  async losePower(mode: "rw" | "ro" = "rw"): Promise<void> {
    const libc = dlopen("libc.so.6", { ioctl: { args: ["int", "u64", "ptr"], returns: "int" } });
    const descriptor = openSync(this.directory, "r");
    const flags = Uint32Array.of(SHUTDOWN.flags);
    const result = libc.symbols.ioctl(descriptor, SHUTDOWN.request, ptr(flags));
    closeSync(descriptor);
    libc.close();
    if (result !== 0) throw new Error(`cannot shut down the disk of ${this.directory}`);
    unmount(this.directory);
    // The last threads of killed processes still hold the old file system. A mount would get that one.
    await until(
      () => deviceOf(this.image) === "",
      30_000,
      () => `the end of ${this.image}`,
    );
    this.mount();
    if (mode === "rw") return;
    must("mount", "-o", "remount,ro", this.directory);
    // Only the file system stays read-only, not the mount. Else `allowWrites` would miss its copies in other namespaces.
    must("mount", "-o", "remount,bind,rw", this.directory);
  }

  fill(): void {
    this.isFilled = true;
    const { blocks, bsize } = statfsSync(this.directory);
    // A node frees room when the full disk ends its rewrite, so it can take several passes.
    for (let pass = 0; pass < FILL_PASSES_MAX; pass++) {
      // It fails, but keeps what it got.
      Bun.spawnSync(["fallocate", "--length", String(2 * blocks * bsize), this.filler]);
      if (statfsSync(this.directory).bavail === 0) return;
    }
    throw new Error(`${this.directory} is not full`);
  }

  /** After `fill`, takes the room that has been freed since. A rewrite that fails deletes its file, possibly much later. */
  keepFull(): void {
    if (this.isFilled && existsSync(this.filler) && freeRoom(this.directory) > 0) this.fill();
  }

  /** Fills all but so many bytes. That outlasts `losePower`. */
  leaveFree(bytes: number): void {
    this.makeRoom();
    must("fallocate", "--length", String(freeRoom(this.directory) - bytes), this.filler);
    must("sync", "--file-system", this.directory);
  }

  makeRoom(): void {
    this.isFilled = false;
    rmSync(this.filler, { force: true });
    must("sync", "--file-system", this.directory);
  }

  /** Replaces this synced text with zeros on the disk, but not in the cache. A failed sync leaves a file like that. */
  eraseBehindCache(text: string): void {
    const at = readFileSync(this.image).indexOf(text);
    if (at < 0) throw new Error(`"${text}" is not on the disk of ${this.directory}`);
    overwrite(this.image, at, [new Uint8Array(text.length)]);
  }

  /** The kernel finds an error, and refuses all writes until `losePower`. */
  turnReadOnly(): void {
    writeFileSync(`/sys/fs/ext4/${basename(deviceOf(this.image))}/trigger_fs_error`, "test");
  }

  /** For a disk that was mounted read-only. */
  allowWrites(): void {
    must("mount", "-o", "remount,rw", this.directory);
  }

  /** Each write waits until `resume`. Not even SIGKILL ends a process that waits. */
  hang(): void {
    must("fsfreeze", "--freeze", this.directory);
  }

  resume(): void {
    thaw(this.directory);
  }

  close(): void {
    remove(this.image);
  }

  private mount(): void {
    mkdirSync(this.directory);
    must("mount", "-o", "loop,noatime,errors=remount-ro", this.image, this.directory);
  }
}

function deviceOf(image: string): string {
  return must("losetup", "--noheadings", "--output", "NAME", "--associated", image);
}

/** Does nothing if the disk does not hang. */
function thaw(directory: string): void {
  Bun.spawnSync(["fsfreeze", "--unfreeze", directory]);
}

function unmount(directory: string): void {
  must("umount", "--lazy", directory);
  // Other mount namespaces have copies of the mount. They end with the folder.
  rmdirSync(directory);
}

function remove(image: string): void {
  const device = deviceOf(image);
  const found = device && Bun.spawnSync(["findmnt", "-n", "-o", "TARGET", device]).stdout;
  const directory = String(found).trim();
  if (directory !== "") {
    thaw(directory);
    unmount(directory);
  }
  rmSync(image, { force: true });
}

/** Removes the disks of test processes that were killed. Other test processes may do the same at the same time. */
function removeLeftovers(imageFolder: string): void {
  for (const name of readdirSync(imageFolder)) {
    const pid = /^atoll-disk-(\d+)-\d+$/.exec(name)?.[1];
    if (pid === undefined || existsSync(`/proc/${pid}`)) continue;
    // Only one process can rename the image, and the new name makes that process its owner.
    const image = newImagePath(imageFolder);
    try {
      renameSync(join(imageFolder, name), image);
    } catch (error) {
      if (codeOf(error) === "ENOENT") continue;
      throw error;
    }
    remove(image);
  }
}
