/**
 * The Unix socket in a box's directory, through which `atoll status`, `leave`, `restart` and `config` reach the box. A
 * connection carries one line of JSON in each direction. During an upgrade the two ends have different versions: fields
 * may be added, but not changed.
 */

import { chmodSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import * as z from "zod/mini";
import { attempt } from "../base/attempt.ts";
import { boxControlLinksMax } from "../base/limits.ts";
import { atollVersion, isAtLeast, previousRelease } from "../base/version.ts";
import type { Health } from "../health/site.ts";
import { withUmask } from "../io/files/umask.ts";
import {
  callBox,
  isDown,
  readLine,
  shortPath,
  silenceOf,
  sparePath,
} from "../io/net/box-socket.ts";
import { codeOf } from "../io/system-error.ts";
import type { BoxLine, OperatorRequest, Outlook } from "../keeper/effects.ts";
import type { ReshapePreview, ReshapeProgress, SiteSize } from "../keeper/reshape/preview.ts";
import type { ShareReply, ShareRequest } from "../resp/site-instructions.ts";
import { deniedText } from "./paths.ts";
import type { SiteOverview } from "./share/overview.ts";

export interface BoxState {
  readonly pid: number;
  readonly runId: string;
  readonly version: string;
  /** "starting" until the first round has ended. */
  readonly phase: "starting" | "running" | "restarting" | "stopping";
  readonly port: number;
  readonly outlook: Outlook;
  readonly health: Health;
  readonly boxes: readonly BoxLine[];
  /** True if all boxes that were called in the last round have answered. */
  readonly isAnswered: boolean;
  /** True if some box has neither answered nor refused the connection in the last round. */
  readonly hasLateAnswer?: boolean | undefined;
  /**
   * How much longer a failover may still be in progress. If `atoll leave --box` is refused during this time, a retry
   * may succeed.
   */
  readonly settlesInMs: number;
  readonly isDurable: boolean;
  /** The size that the site should have. Undefined before the box has joined. */
  readonly size?: SiteSize | undefined;
  /** Set from a granted "reshape" request until the site has its new shape. */
  readonly reshaping?: ReshapeProgress | undefined;
  readonly wantsRestart: boolean;
  /** Why the last restart did not take place. */
  readonly restartProblem?: string | undefined;
  /** True if the box waits for `atoll found`. */
  readonly mayFound: boolean;
  readonly nodePids: readonly number[];
  /** Lines of text that tell the operator how to connect, and which firewall ports to open. */
  readonly advice: readonly string[];
  readonly dashboard: readonly string[];
  /**
   * Lines for `atoll status` about encryption, the comparison of copies, backups, the uplink and hidden time series
   * samples.
   */
  readonly protection: readonly string[];
}

export interface ControlReply {
  readonly state: BoxState;
  readonly refusal?: string | undefined;
  /** The plan of a "reshape" request that was not refused. */
  readonly reshape?: ReshapePreview | undefined;
  readonly share?: ShareReply | undefined;
  /** The site's settings, in the reply to a "show" request. Missing while the box does not know its site yet. */
  readonly overview?: SiteOverview | undefined;
}

/** A failed request to the box. `isDown` is true if no process is listening on the socket. */
export interface NoReply {
  readonly problem: string;
  readonly isDown: boolean;
}

const words = z.array(z.string());
const requestSchema = z.object({
  /**
   * Set if the caller only wants to know whether the box and its nodes are alive. An idle box knows that from its
   * heartbeats, and answers without running a round.
   */
  isProbe: z.optional(z.boolean()),
  share: z.optional(
    z.union([
      z.object({ kind: z.literal("show") }),
      z.object({
        kind: z.literal("apply"),
        text: z.string(),
        isTrial: z.boolean(),
        isConfirmed: z.optional(z.boolean()),
      }),
      z.object({
        kind: z.literal("setUser"),
        name: z.string(),
        rules: words,
        base: words,
        channelDefault: z.enum(["allchannels", "resetchannels"]),
      }),
      z.object({
        kind: z.enum(["set", "unset"]),
        words,
        isTrial: z.boolean(),
        isConfirmed: z.optional(z.boolean()),
      }),
      z.object({ kind: z.literal("deleteUsers"), names: words, own: words }),
    ]),
  ),
  wish: z.optional(
    z.union([
      z.object({ kind: z.enum(["leave", "stay", "restart", "found"]) }),
      z.object({
        kind: z.literal("durable"),
        isOff: z.optional(z.boolean()),
        isTrial: z.boolean(),
      }),
      z.object({ kind: z.literal("acceptSize"), boxCount: z.int(), isTrial: z.boolean() }),
      z.object({
        kind: z.literal("reshape"),
        shards: z.optional(z.int().check(z.gte(1))),
        replicas: z.optional(z.int().check(z.gte(0))),
        isTrial: z.boolean(),
      }),
      z.object({
        kind: z.literal("dismiss"),
        name: z.string(),
        others: z.optional(words),
        losesData: z.boolean(),
        isAlone: z.optional(z.boolean()),
      }),
    ]),
  ),
});

/**
 * The timeout for requests that ask the box to act. It is long because the box test-runs its executable before it
 * accepts a restart.
 */
const REQUEST_WITHIN_MS = 30_000;
const STATE_WITHIN_MS = 5_000;

type Answerer = (
  operatorRequest: OperatorRequest | undefined,
  share?: ShareRequest,
  isProbe?: boolean,
) => Promise<ControlReply>;

/**
 * Listens on the control socket, and returns a function that closes it. Rejects with the operating system's error. The
 * caller must hold the directory's lock.
 */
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
    const line = await readLine(socket, REQUEST_WITHIN_MS).catch(() => undefined);
    const { data } = z.safeParse(requestSchema, line);
    if (data === undefined) socket.destroy();
    else socket.end(`${JSON.stringify(await answer(data.wish, data.share, data.isProbe))}\n`);
  });
  server.maxConnections = boxControlLinksMax;
  rmSync(path, { force: true });
  await new Promise<void>((resolve, reject) => {
    // The umask makes the socket private from its creation, before `chmod` can run.
    withUmask(0o177, () => server.on("error", reject).listen(path, resolve));
  });
  chmodSync(path, 0o600);
  return () => {
    server.close();
    attempt(() => rmSync(path));
  };
}

/** Asks the box for its state, or sends it a request. A box whose release is too old gets no request. */
export async function askBox(
  directory: string,
  operatorRequest?: OperatorRequest,
): Promise<ControlReply | NoReply> {
  if (operatorRequest === undefined) return await call(directory, {}, STATE_WITHIN_MS);
  const probed = await probeBox(directory);
  if ("problem" in probed) return probed;
  return await call(directory, { wish: operatorRequest }, REQUEST_WITHIN_MS);
}

/** Asks the box for its state without ending its rest. */
export function probeBox(directory: string): Promise<ControlReply | NoReply> {
  return call(directory, { isProbe: true }, STATE_WITHIN_MS);
}

export async function askForOverview(directory: string): Promise<SiteOverview | NoReply> {
  const reply = await call(directory, { share: { kind: "show" } }, REQUEST_WITHIN_MS);
  if ("problem" in reply) return reply;
  const problem = "this box is still starting, or has not joined a site yet";
  return reply.overview ?? { problem, isDown: false };
}

/** Returns why this executable cannot work with a box of that release, or undefined if it can. */
export function releaseProblem(box: string, release: string): string | undefined {
  if (isAtLeast(release, previousRelease)) return undefined;
  return (
    `${box} runs Atoll ${release}, which does not work beside ${atollVersion}. ` +
    `Upgrade all boxes to ${previousRelease} first, or stop them all with atoll down and start them with this release`
  );
}

async function call(
  directory: string,
  request: object,
  withinMs: number,
): Promise<ControlReply | NoReply> {
  try {
    const reply = (await callBox(directory, request, withinMs)) as ControlReply;
    const problem = releaseProblem(`the box in ${directory}`, reply.state.version);
    return problem === undefined ? reply : { problem, isDown: false };
  } catch (error) {
    if (codeOf(error) === "EACCES")
      return { problem: `the box in ${deniedText(directory)}`, isDown: false };
    return { problem: `the box in ${directory} ${silenceOf(error)}`, isDown: isDown(error) };
  }
}
