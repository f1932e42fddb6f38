/**
 * Implements `atoll up --join --detach`. It runs the same command in the background, and returns once the cluster
 * serves clients or a box turns out to be missing.
 */

import { appendFileSync, closeSync, openSync, readFileSync, statSync } from "node:fs";
import { join, resolve } from "node:path";
import { attempt, messageOf } from "../base/attempt.ts";
import { ownWords } from "../io/process/own-program.ts";
import { fail, type UpModules } from "../supervisor/modules.ts";
import { suggest } from "../supervisor/texts.ts";
import { askBox, type BoxState } from "./control-socket.ts";
import { Executable } from "./executable.ts";
import { isWell, summaryOf } from "./output.ts";
import { BOX_LOG } from "./paths.ts";
import { boxLinkTimes } from "./peers/limits.ts";

const POLL_MS = 50;
/**
 * How long to wait for a new site to be created. If all boxes answer but there is still no site after this time, their
 * options must conflict.
 */
const FOUNDED_WITHIN_MS = 15_000;
const SERVED_WITHIN_MS = 30_000;
/** This environment variable is set for a background box if its log file could not be opened when it was started. */
const LATE_LOG = "ATOLL_LATE_LOG";

/** With `LATE_LOG`, the box opens its log for each line, so that logging resumes when the disk works again. */
export function withLateLog(directory: string, modules: UpModules): UpModules {
  if (process.env[LATE_LOG] === undefined) return modules;
  const path = join(directory, BOX_LOG);
  return { ...modules, writeToFile: (text) => attempt(() => appendFileSync(path, text)) };
}

/**
 * Returns true if `--detach` should keep waiting: the cluster does not serve clients yet, but nothing is known to
 * prevent it. `lateMs` is how long some box has neither answered nor refused the connection. Such a box gets extra
 * time, because a slow one needs more than one round for its handshakes.
 */
export function isWorthWaiting(
  {
    outlook,
    boxes,
    isAnswered,
    mayFound,
  }: Pick<BoxState, "mayFound" | "outlook" | "boxes" | "isAnswered">,
  waitedMs: number,
  lateMs = Infinity,
): boolean {
  if (mayFound) return false;
  const mayAnswer = lateMs < boxLinkTimes.proofMs && waitedMs < SERVED_WITHIN_MS;
  if (mayAnswer && outlook.state === "forming") return true;
  if (boxes.length === 0) return isAnswered === true && waitedMs < FOUNDED_WITHIN_MS;
  const isForming = outlook.state === "forming";
  // Once the site exists, only its members can count as missing, because --join may still list a box that has left.
  const isMissing = isForming ? !isAnswered : boxes.some(({ silence }) => silence !== undefined);
  const isDown = boxes.some(({ absent }) => absent.some(({ reason }) => reason === "down"));
  return !isMissing && !isDown && (isForming || !isWell(boxes)) && waitedMs < SERVED_WITHIN_MS;
}

export function withoutDetach(words: readonly string[]): string[] {
  const end = words.includes("--") ? words.indexOf("--") : words.length;
  return words.filter((word, at) => at > end || !/^(?:-d+|--detach)$/.test(word));
}

export async function detach(given: string, modules: UpModules): Promise<number> {
  const directory = resolve(given);
  const path = join(directory, BOX_LOG);
  let child: Bun.Subprocess;
  // A box that belongs to a site must start even on a read-only disk, so failing to open the log is not an error.
  const log = attempt(() => openSync(path, "a"));
  const offset = attempt(() => statSync(path).size);
  try {
    const command = new Executable().command(withoutDetach(ownWords()));
    child = Bun.spawn(command, {
      detached: true,
      stdio: ["ignore", log ?? "ignore", log ?? "ignore"],
      env: { ...process.env, ...(log === undefined && { [LATE_LOG]: "yes" }) },
      argv0: process.argv0,
    });
    if (log !== undefined) closeSync(log);
  } catch (error) {
    return fail(modules, `cannot start the box in the background: ${messageOf(error)}`);
  }
  let sinceMs: number | undefined;
  let lateSinceMs: number | undefined;
  while (child.exitCode === null && child.signalCode === null) {
    const reply = await askBox(directory);
    const state = "state" in reply ? reply.state : undefined;
    const isRunning = state?.pid === child.pid && state.phase === "running";
    const nowMs = performance.now();
    if (isRunning) sinceMs ??= nowMs;
    lateSinceMs = isRunning && state.hasLateAnswer ? (lateSinceMs ?? nowMs) : undefined;
    if (isRunning && !isWorthWaiting(state, nowMs - sinceMs!, lateSinceMs && nowMs - lateSinceMs)) {
      const { outlook, boxes, advice, dashboard } = state;
      const lines = [
        `The box runs in the background (process ${child.pid}).`,
        summaryOf(outlook, boxes, state.health),
        "",
        ...advice,
        ...dashboard,
        `Log              ${path}`,
        `Show the boxes   ${suggest("status", given)}`,
        `Stop this one    ${suggest("down", given)}`,
      ];
      modules.write(`${lines.join("\n")}\n`);
      return 0;
    }
    await Bun.sleep(POLL_MS);
  }
  const output = attempt(() => readFileSync(path).subarray(offset).toString()) ?? "";
  if (output === "" && child.exitCode) {
    return fail(
      modules,
      "the box exited and could not write its log; run it without --detach to see the error",
    );
  }
  modules.writeError(output);
  if (child.exitCode === 0) return fail(modules, "the box does not run in the background");
  return child.exitCode ?? fail(modules, `the box was killed by ${child.signalCode}`);
}
