/**
 * Checks and creates the file of the plain socket, the Unix socket for cluster-unaware clients. Other programs may use
 * the same directory, so an existing file is replaced only if it is a socket on which nobody is listening. A box runs
 * the same checks before it starts or restarts its nodes.
 */
import { FFIType, read } from "bun:ffi";
import {
  accessSync,
  chmodSync,
  constants,
  lstatSync,
  mkdirSync,
  readFileSync,
  rmSync,
  type Stats,
} from "node:fs";
import { dirname } from "node:path";
import { attempt } from "../../base/attempt.ts";
import { pathBytes } from "../files/path.ts";
import { withUmask } from "../files/umask.ts";
import { errorNumberText, systemErrorText } from "../system-error.ts";
import { systemFunctionsOnDemand } from "../system-library.ts";
import type { Listening } from "./listen.ts";
import { groupProblem, setSocketGroup } from "./socket-group.ts";
import { AF_UNIX, SOCK_CLOEXEC, socketPathBytesMax, unixAddress } from "./unix-address.ts";

/** The strings have one character for each byte. */
export interface SocketFile {
  readonly path: string;
  readonly permissions: number;
  /** A name or a number. If it is empty, the file keeps the group with which it was created. */
  readonly group: string;
}

const SOCK_STREAM = 1;
const SOCK_NONBLOCK = 0o4000;
const ECONNREFUSED = 111;

const library = systemFunctionsOnDemand({
  socket: { args: [FFIType.i32, FFIType.i32, FFIType.i32], returns: FFIType.i32 },
  connect: { args: [FFIType.i32, FFIType.ptr, FFIType.i32], returns: FFIType.i32 },
  close: { args: [FFIType.i32], returns: FFIType.i32 },
  __errno_location: { args: [], returns: FFIType.ptr },
});

function statusOf(path: string): Stats | undefined {
  return attempt(() => lstatSync(pathBytes(path)));
}

/** Returns why the socket could not be created, even if nobody listens at its path. Changes nothing. */
export function socketFileProblem({ path, permissions, group }: SocketFile): string | undefined {
  if (path.length > socketPathBytesMax)
    return `the path is ${path.length} bytes long, but the system allows only ${socketPathBytesMax}`;
  if ([...path].some((character) => character < " ")) return "the path has a control character";
  // After a crash, the owner must connect to the socket to learn that it is no longer in use.
  if ((permissions & 0o600) !== 0o600)
    return "its permissions must let the owner read and write, as 600, 660 and 666 do";
  if (statusOf(path)?.isSocket() === false)
    return "the path exists and is not a socket; remove it, or choose another path";
  let folder = dirname(path);
  while (statusOf(folder) === undefined && folder !== dirname(folder)) folder = dirname(folder);
  try {
    accessSync(pathBytes(`${folder}/`), constants.W_OK | constants.X_OK);
  } catch (reason) {
    return `the user ${process.geteuid?.()} cannot create files in ${folder}: ${systemErrorText(reason)}`;
  }
  return groupProblem(group);
}

/** Returns why the socket at this path must not be replaced, if there is one. */
export function socketUseProblem(path: string): string | undefined {
  if (!statusOf(path)?.isSocket()) return undefined;
  const inUse = "it is in use; stop the program that listens on it, or choose another path";
  const system = library();
  const errnoPointer = system?.__errno_location();
  if (system === undefined || !errnoPointer) {
    // This table is only the fallback, because it lacks the sockets of other containers.
    const table = attempt(() => readFileSync("/proc/net/unix", "latin1"));
    return table?.includes(` ${path}\n`) === false ? undefined : inUse;
  }
  const address = unixAddress(pathBytes(path));
  const descriptor = system.socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  const isConnected = descriptor >= 0 && system.connect(descriptor, address, address.length) === 0;
  const errno = read.i32(errnoPointer);
  if (descriptor >= 0) system.close(descriptor);
  if (isConnected) return inUse;
  if (errno === ECONNREFUSED) return undefined;
  return `another program may be using it (connect: ${errorNumberText(errno)}); remove it, or choose another path`;
}

/** Creates the socket with `listen`, and any missing folders. Throws an error that names the cause if that fails. */
export function openSocketFile(socket: SocketFile, listen: () => Listening): Listening {
  const { path, permissions, group } = socket;
  const problem = socketFileProblem(socket) ?? socketUseProblem(path);
  if (problem !== undefined) throw new Error(problem);
  const file = pathBytes(path);
  // Anyone may enter a new folder, so that only the permissions of the socket decide who can connect.
  if (statusOf(dirname(path)) === undefined)
    withUmask(0o022, () => mkdirSync(pathBytes(dirname(path)), { recursive: true, mode: 0o755 }));
  rmSync(file, { force: true });
  // The socket stays private until it has its group.
  const listening = withUmask(0o177, listen);
  const groupFault = setSocketGroup(file, group, "cluster-plain-socket-group");
  if (groupFault !== undefined) throw new Error(groupFault);
  chmodSync(file, permissions);
  const created = lstatSync(file);
  return {
    stop(): void {
      // The runtime deletes whatever is at the path. If that is no longer our socket, the end of the process closes it.
      const present = statusOf(path);
      if (present?.ino === created.ino && present.dev === created.dev) listening.stop();
    },
  };
}
