/**
 * Replaces a file atomically: writes a temporary file next to it, syncs it, renames it, and syncs the directory. After
 * a crash the file has either the old or the new content. Links, mounts, ownership and permissions that the operator
 * has set up are preserved. The functions here throw system errors.
 */

import {
  accessSync,
  closeSync,
  constants,
  fchmodSync,
  fchownSync,
  fstatSync,
  lstatSync,
  openSync,
  readlinkSync,
  renameSync,
  type Stats,
  statSync,
} from "node:fs";
import { dirname } from "node:path";
import { attempt } from "../../base/attempt.ts";
import { codeOf } from "../system-error.ts";
import { closeLater, type DiskSteps, removeFile, syncName, writeAll } from "./disk-steps.ts";
import { finishOverwrite, overwriteFromCopy, pendingPath } from "./overwrite-file.ts";
import { absolutePath, pathBytes } from "./path.ts";
import { narrowedMode, privateMode } from "./permissions.ts";

/** As many as Linux follows (MAXSYMLINKS). */
const linksMax = 40;

/**
 * Returns the absolute path of the file that a symbolic link leads to, even if that does not exist yet. Other paths,
 * and links to anything but a file, are only made absolute.
 */
export function followLinks(path: string): string {
  const first = absolutePath(path);
  let current = first;
  for (let count = 0; count <= linksMax; count++) {
    const status = attempt(() => lstatSync(pathBytes(current), { throwIfNoEntry: false }));
    if (status === undefined || status.isFile()) return current;
    if (!status.isSymbolicLink()) break;
    const text = readlinkSync(pathBytes(current), { encoding: "buffer" }).toString("latin1");
    // `..` must stay for the system to resolve: the directory may be a link, too.
    current = text.startsWith("/") ? text : `${dirname(current)}/${text}`;
  }
  return first;
}

/**
 * Returns the path that a new version of the file gets. A link to a file that the server may only read, such as a
 * template or a backup, is replaced itself.
 */
export function destinationOf(path: string): string {
  const own = absolutePath(path);
  const target = followLinks(path);
  return own !== target && (isReadOnly(target) || isReadOnly(dirname(target))) ? own : target;
}

/** Returns false if the process may change the file or directory, or if that does not exist. */
export function isReadOnly(path: string): boolean {
  try {
    accessSync(pathBytes(path), constants.W_OK);
    return false;
  } catch (reason) {
    return codeOf(reason) !== "ENOENT";
  }
}

/**
 * What a file contains. A new file with `data`, which includes settings with passwords, is private. Such a file also
 * stops being open to everyone when it is replaced.
 */
type FileKind = "data" | "public";

/** Creates and opens the file that will replace `destination`, with the owner and permissions of that one. */
export function createSuccessor(temporary: string, destination: string, kind: FileKind): number {
  const old = statSync(pathBytes(destination), { throwIfNoEntry: false });
  // A configuration "file" may be /dev/null.
  if (old !== undefined && !old.isFile() && !old.isDirectory()) {
    throw new Error("Not a regular file");
  }
  const newMode = kind === "public" ? 0o644 : privateMode(destination);
  // Nobody else may open it before it has its permissions: it may contain passwords.
  const create = (): number =>
    openSync(pathBytes(temporary), "wx+", old?.isFile() ? 0o600 : newMode);
  let descriptor = attempt(create);
  if (descriptor === undefined) {
    // A process that was killed may have left one.
    removeFile(temporary);
    descriptor = create();
  }
  if (old?.isFile())
    inheritAccess(
      descriptor,
      old,
      kind === "data" ? narrowedMode(destination, old.mode) : old.mode,
    );
  return descriptor;
}

/** Does what the system allows: only root can give a file away, and some file systems have no permissions. */
function inheritAccess(descriptor: number, { uid, gid }: Stats, mode: number): void {
  attempt(() => fchownSync(descriptor, -1, gid));
  attempt(() => {
    // Another group gets only what everyone had.
    const allowed = fstatSync(descriptor).gid === gid ? 0o777 : 0o707 | ((mode & 0o7) << 3);
    fchmodSync(descriptor, mode & allowed);
  });
  attempt(() => fchownSync(descriptor, uid, -1));
}

/** Replaces `destination` by a file that is on disk, in the same directory. */
export function* moveOver(temporary: string, destination: string): DiskSteps {
  try {
    renameOver(temporary, destination);
  } catch (reason) {
    if (codeOf(reason) !== "EBUSY") throw reason;
    // It is a mount point. If it is read-only, no copy must remain.
    accessSync(pathBytes(destination), constants.W_OK);
    const copy = pendingPath(destination);
    renameOver(temporary, copy);
    yield* syncName(copy);
    yield* overwriteFromCopy(destination, copy);
    removeFile(copy);
    return;
  }
  yield* syncName(destination);
}

/** Completes a `moveOver` onto a mount point that was interrupted. Must be called before the file is read. */
export function finishReplacement(path: string): void {
  const target = followLinks(path);
  if (finishOverwrite(target, pendingPath(target))) removeFile(pendingPath(target));
}

/** Replaces a file by one with this content. `suffix` makes the name of the temporary file. */
export function* replaceContent(
  path: string,
  content: Uint8Array,
  suffix: string,
  kind: FileKind = "data",
): DiskSteps {
  const destination = destinationOf(path);
  const temporary = destination + suffix;
  const descriptor = createSuccessor(temporary, destination, kind);
  try {
    try {
      writeAll(descriptor, content, 0);
      yield descriptor;
    } finally {
      closeSync(descriptor);
    }
    yield* moveOver(temporary, destination);
  } catch (reason) {
    removeFile(temporary);
    throw reason;
  }
}

/** Renames a file over another one, whose blocks are freed in the background. */
function renameOver(from: string, to: string): void {
  const old = attempt(() => openSync(pathBytes(to), "r"));
  try {
    renameSync(pathBytes(from), pathBytes(to));
  } finally {
    if (old !== undefined) closeLater(old);
  }
}
