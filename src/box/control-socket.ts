/**
 * The Unix socket in a box's directory, through which `atoll status`, `leave` and `restart` reach the box. A connection
 * carries one line of JSON in each direction. During an upgrade the two ends have different versions: fields may be
 * added, but not changed.
 */
import { chmodSync, closeSync, constants, lstatSync, openSync, rmSync, statSync } from "node:fs";
import { connect, createServer, type Socket } from "node:net";
import * as z from "zod/mini";
import { attempt, messageOf } from "../base/attempt.ts";
import { boxControlBytesMax, boxControlLinksMax } from "../base/limits.ts";
import { codeOf } from "../io/system-error.ts";
import type { BoxLine, Outlook, Wish } from "../keeper/effects.ts";
import type { Health } from "../resp/keeper-info.ts";
import { BOX_SOCKET, deniedText } from "./paths.ts";

export interface BoxState {
  readonly pid: number;
  readonly runId: string;
  readonly version: string;
  /** "starting" until the first round has ended. */
  readonly phase: "starting" | "running" | "restarting" | "stopping";
  readonly port: number;
  readonly outlook: Outlook;
  /** Undefined for a box of release 0.1.0. */
  readonly health?: Health | undefined;
  readonly boxes: readonly BoxLine[];
  /** All boxes that it has called in the last round have answered. */
  readonly isAnswered?: boolean | undefined;
  /** For so long, a refusal to give up a box may end by itself. */
  readonly settlesInMs?: number | undefined;
  readonly wantsRestart: boolean;
  /** Why the last restart did not take place. */
  readonly restartProblem?: string | undefined;
  readonly nodePids: readonly number[];
  /** How to connect, and which ports to open. */
  readonly advice: readonly string[];
  readonly dashboard: readonly string[];
}

export interface ControlReply {
  readonly state: BoxState;
  readonly refusal?: string | undefined;
}

/** `isDown`: no process listens. */
export interface NoReply {
  readonly problem: string;
  readonly isDown: boolean;
}

const requestSchema = z.object({
  wish: z.optional(
    z.union([
      z.object({ kind: z.enum(["leave", "stay", "restart"]) }),
      z.object({ kind: z.literal("dismiss"), name: z.string(), losesData: z.boolean() }),
    ]),
  ),
});

/** Before a restart, the box tries its executable. */
const WISH_WITHIN_MS = 30_000;
const STATE_WITHIN_MS = 5_000;

/** A socket's path may have only 107 bytes, so it leads through a descriptor of the directory. */
function shortPath(directory: string): { path: string; close: () => void } {
  const descriptor = openSync(directory, constants.O_DIRECTORY);
  return { path: `/proc/self/fd/${descriptor}/${BOX_SOCKET}`, close: () => closeSync(descriptor) };
}

function readLine(socket: Socket, withinMs: number): Promise<unknown> {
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

type Answerer = (wish: Wish | undefined) => Promise<ControlReply>;

/** The caller holds the directory's lock. Returns the function that closes the socket. Rejects with the system's error. */
export async function serveControl(directory: string, answer: Answerer): Promise<() => void> {
  const short = shortPath(directory);
  const spare = sparePath(directory);
  attempt(() => rmSync(spare));
  const close = await serveAt(short.path, answer).catch((error) =>
    serveAt(spare, answer).catch(() => Promise.reject(error)),
  );
  return () => {
    close();
    short.close();
  };
}

async function serveAt(path: string, answer: Answerer): Promise<() => void> {
  const server = createServer(async (socket) => {
    const line = await readLine(socket, WISH_WITHIN_MS).catch(() => undefined);
    const { data } = z.safeParse(requestSchema, line);
    if (data === undefined) socket.destroy();
    else socket.end(`${JSON.stringify(await answer(data.wish))}\n`);
  });
  server.maxConnections = boxControlLinksMax;
  rmSync(path, { force: true });
  await new Promise<void>((resolve, reject) => {
    // Only the owner may connect, from the first moment on.
    const mask = process.umask(0o177);
    server.on("error", reject).listen(path, resolve);
    process.umask(mask);
  });
  chmodSync(path, 0o600);
  return () => {
    server.close();
    attempt(() => rmSync(path));
  };
}

export async function askBox(directory: string, wish?: Wish): Promise<ControlReply | NoReply> {
  const reply = await askAt(directory, undefined, wish);
  const spare = "state" in reply || !reply.isDown ? undefined : trustedSparePath(directory);
  return spare === undefined ? reply : askAt(directory, spare, wish);
}

async function askAt(
  directory: string,
  spare: string | undefined,
  wish: Wish | undefined,
): Promise<ControlReply | NoReply> {
  let short: ReturnType<typeof shortPath> | undefined;
  let socket: Socket | undefined;
  try {
    short = shortPath(directory);
    socket = connect(spare ?? short.path);
    socket.write(`${JSON.stringify({ wish })}\n`);
    const reply = await readLine(socket, wish === undefined ? STATE_WITHIN_MS : WISH_WITHIN_MS);
    if (reply === undefined) throw new Error("its reply is damaged");
    return reply as ControlReply;
  } catch (error) {
    const code = codeOf(error);
    if (code === "EACCES") return { problem: `the box in ${deniedText(directory)}`, isDown: false };
    const isDown = code === "ENOENT" || code === "ECONNREFUSED";
    const what = isDown ? "is not running" : `cannot be asked: ${messageOf(error)}`;
    return { problem: `the box in ${directory} ${what}`, isDown };
  } finally {
    socket?.destroy();
    short?.close();
  }
}
