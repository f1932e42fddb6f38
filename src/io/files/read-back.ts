/**
 * Reads a file from the disk in the thread pool, and compares it with what the node has written or loaded.
 *
 * The file's pages are dropped from the cache before they are read. O_DIRECT is no alternative: some file systems
 * refuse or ignore it, and open(2) advises against it for a file that also gets ordinary writes, as the append-only
 * file does.
 */
import { constants, promises } from "node:fs";
import type { Reading } from "../../persistence/file-check.ts";
import { FileSum, type StoredFile } from "../../persistence/file-sum.ts";
import { codeOf, isShortage, systemErrorText } from "../system-error.ts";
import { systemFunctionsOnDemand } from "../system-library.ts";
import { pathBytes } from "./path.ts";

const chunkBytes = 256 * 1024;
/** Linux drops only pages that lie wholly in the range, so this is a multiple of its huge pages of 2 MB. */
const dropBytes = 2 * 1024 * 1024;
const POSIX_FADV_DONTNEED = 4;
const O_NOATIME = 0o1000000;

const library = systemFunctionsOnDemand({
  posix_fadvise: { args: ["i32", "i64", "i64", "i32"], returns: "i32" },
});

/** Never rejects. Bytes that are appended meanwhile are left to the next check. */
export async function readBack({ path, sum }: StoredFile): Promise<Reading> {
  // Opening a pipe must not wait. A new access time would be a write, but only the file's owner may prevent it.
  const flags = constants.O_RDONLY | constants.O_NONBLOCK;
  try {
    await using file = await promises
      .open(pathBytes(path), flags | O_NOATIME)
      .catch(() => promises.open(pathBytes(path), flags));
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
      const status = library()?.posix_fadvise(file.fd, dropped, dropBytes, POSIX_FADV_DONTNEED);
      isFromDisk &&= status === 0;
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
