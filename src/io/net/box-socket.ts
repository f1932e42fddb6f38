/**
 * Calls a box through the Unix socket in its directory, for the tools and for its nodes. `src/box/control-socket.ts`
 * answers.
 */
import { closeSync, constants, lstatSync, openSync, statSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { attempt, messageOf } from "../../base/attempt.ts";
import { boxControlBytesMax } from "../../base/limits.ts";
import type { ShareReply, ShareRequest } from "../../resp/site-instructions.ts";
import { BOX_SOCKET } from "../../resp/site-instructions.ts";
import { codeOf } from "../system-error.ts";

/** More than the box itself waits for the others. */
const SHARE_WITHIN_MS = 35_000;

/** A socket's path may have only 107 bytes, so it leads through a descriptor of the directory. */
export function shortPath(directory: string): { path: string; close: () => void } {
  const descriptor = openSync(directory, constants.O_DIRECTORY);
  return { path: `/proc/self/fd/${descriptor}/${BOX_SOCKET}`, close: () => closeSync(descriptor) };
}

export function readLine(socket: Socket, withinMs: number): Promise<unknown> {
  return new Promise((resolve, reject) => {
    let text = "";
    socket.setEncoding("utf8");
    socket.setTimeout(withinMs, () => socket.destroy(new Error("it does not reply")));
    socket.on("error", reject);
    socket.on("close", () => reject(new Error("it has closed the connection")));
    socket.on("data", (part: string) => {
      text += part;
      if (text.length > boxControlBytesMax) socket.destroy();
      else if (part.endsWith("\n")) resolve(attempt(() => JSON.parse(text)));
    });
  });
}

/** The socket's place if the directory takes none, as on a read-only disk. */
export function sparePath(directory: string): string {
  const { dev, ino } = statSync(directory, { bigint: true });
  return `/dev/shm/atoll-box-${dev}-${ino}.sock`;
}

/** Every user can create files there, and a stranger must not pose as the box. */
function trustedSparePath(directory: string): string | undefined {
  return attempt(() => {
    const path = sparePath(directory);
    const status = lstatSync(path);
    const owners = [0, statSync(directory).uid, process.geteuid?.()];
    return status.isSocket() && owners.includes(status.uid) ? path : undefined;
  });
}

/** Returns true if the error of `callBox` means that no process listens. */
export function isDown(error: unknown): boolean {
  return ["ENOENT", "ECONNREFUSED"].includes(codeOf(error));
}

export function silenceOf(error: unknown): string {
  return isDown(error) ? "is not running" : `cannot be asked: ${messageOf(error)}`;
}

/** Rejects with the system's error. */
export async function callBox(
  directory: string,
  request: object,
  withinMs: number,
): Promise<unknown> {
  const callAt = async (path: string): Promise<unknown> => {
    const socket = connect(path);
    socket.write(`${JSON.stringify(request)}\n`);
    const reply = await readLine(socket, withinMs).finally(() => socket.destroy());
    if (reply === undefined) throw new Error("its reply is not valid JSON");
    return reply;
  };
  const short = shortPath(directory);
  try {
    return await callAt(short.path);
  } catch (error) {
    const spare = isDown(error) ? trustedSparePath(directory) : undefined;
    if (spare === undefined) throw error;
    return await callAt(spare);
  } finally {
    short.close();
  }
}

export async function askForShare(directory: string, share: ShareRequest): Promise<ShareReply> {
  const refuse = (refusal: string): ShareReply => ({ refusal, lines: [], warnings: [] });
  try {
    const reply = (await callBox(directory, { share }, SHARE_WITHIN_MS)) as { share: ShareReply };
    return reply.share;
  } catch (error) {
    const isOpen = !isDown(error) && codeOf(error) !== "EACCES" && share.kind !== "show";
    return refuse(
      `the process of this box ${silenceOf(error)}${isOpen ? ". The change may still take effect" : ""}`,
    );
  }
}
