/**
 * Reads a file from the disk, and compares it with what the node has written or loaded.
 *
 * The file's pages are dropped from the cache before they are read. O_DIRECT is no alternative: some file systems
 * refuse or ignore it, and open(2) advises against it for a file that also gets ordinary writes, as the append-only
 * file does.
 */
import { fstatSync, promises, readSync } from "node:fs";
import type { Reading } from "../../persistence/file-check.ts";
import { FileSum, type StoredFile } from "../../persistence/file-sum.ts";
import { codeOf, isShortage, systemErrorText } from "../system-error.ts";
import { READ_WITHOUT_WAITING, withFile } from "./disk-steps.ts";
import { dropCachedPages } from "./page-cache.ts";
import { pathBytes } from "./path.ts";

const chunkBytes = 256 * 1024;
/** Linux drops only pages that lie wholly in the range, so this is a multiple of its huge pages of 2 MB. */
const dropBytes = 2 * 1024 * 1024;
const O_NOATIME = 0o1000000;

/** Reads in the thread pool, and never rejects. Bytes that are appended meanwhile are left to the next check. */
export async function readBack({ path, sum }: StoredFile): Promise<Reading> {
  try {
    // A new access time would be a write, but only the file's owner may prevent it.
    await using file = await promises
      .open(pathBytes(path), READ_WITHOUT_WAITING | O_NOATIME)
      .catch(() => promises.open(pathBytes(path), READ_WITHOUT_WAITING));
    return await compare(file, sum);
  } catch (error) {
    const reason =
      codeOf(error) === "ENOENT" ? "is missing" : `cannot be read (${systemErrorText(error)})`;
    return { kind: isShortage(error) ? "unread" : "damaged", reason };
  }
}

async function compare(file: promises.FileHandle, sum: FileSum): Promise<Reading> {
  const { length, crc, reservedEnd } = sum;
  const { size } = await file.stat();
  // The node may add or remove reserved space while the size is being read.
  if (size > Math.max(sum.length, reservedEnd, sum.reservedEnd))
    return { kind: "damaged", reason: "is longer than when it was written" };
  // Pages that are not written yet cannot be dropped.
  let isFromDisk = await file.datasync().then(
    () => true,
    () => false,
  );
  const found = new FileSum();
  const buffer = new Uint8Array(Math.min(chunkBytes, length));
  let dropped = 0;
  while (found.length < length) {
    if (found.length === dropped) {
      isFromDisk = dropCachedPages(file.fd, dropped, dropBytes) && isFromDisk;
      dropped += dropBytes;
    }
    const wanted = Math.min(buffer.length, Math.min(length, dropped) - found.length);
    const { bytesRead } = await file.read(buffer, 0, wanted, found.length);
    if (bytesRead === 0) return { kind: "damaged", reason: "is cut short" };
    found.add(buffer.subarray(0, bytesRead), found.length);
  }
  if (found.crc !== crc) return { kind: "damaged", reason: "does not match its checksum" };
  return { kind: "intact", isFromDisk };
}

/**
 * Compares the last 2 to 4 MB of a file in the cache with those on the disk. The file must have been synced.
 * Blocks, and throws the system's errors.
 */
export function isEndOnDisk(path: string): boolean {
  return withFile(path, "r", (file) => {
    const { size } = fstatSync(file);
    if (size === 0) return true;
    const end = Math.ceil(size / dropBytes) * dropBytes;
    const start = Math.max(0, end - 2 * dropBytes);
    const buffer = new Uint8Array(Math.min(chunkBytes, size));
    const readSum = (): number => {
      const sum = new FileSum();
      while (start + sum.length < size) {
        const count = readSync(file, buffer, 0, buffer.length, start + sum.length);
        if (count === 0) break;
        sum.add(buffer.subarray(0, count), sum.length);
      }
      return sum.crc;
    };
    const cached = readSum();
    return !dropCachedPages(file, start, end - start) || readSum() === cached;
  });
}
