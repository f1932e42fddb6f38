/**
 * `atoll restart`: restarts a box as soon as the site can run without it, and waits until it is safe to restart the
 * next box.
 */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { attempt } from "../../base/attempt.ts";
import { encodingProblem } from "../../base/text/saved-text.ts";
import type { CommandTable } from "../../base/tools/option-rows.ts";
import { isAtLeast, modeSwitchRelease } from "../../base/version.ts";
import { askBox, type BoxState, releaseProblem } from "../../box/control-socket.ts";
import { readBoxFile } from "../../box/folder.ts";
import { healthLines, isWell, outlookText, type Progress } from "../../box/output.ts";
import { SITE_CONFIG } from "../../box/paths.ts";
import { readSecrets } from "../../secret/secret-file.ts";
import { suggest } from "../../supervisor/texts.ts";
import { reportError } from "../shared/report-error.ts";
import { directoryOption, readDirectoryCommand } from "./command.ts";
import {
  FOLLOW_EVERY_MS,
  INTERRUPTED,
  makeRequest,
  newProgress,
  watchInterrupt,
} from "./requests.ts";

export const restartTable = {
  name: "restart",
  usage: ["[--dir PATH]"],
  about: `Restarts this box of a cluster on several machines, without losing a write. It waits until the other
boxes can do without this one, and lets their replicas take over. Then the box runs the executable
that is now at its path, with the same options and process ID, and its nodes read site.conf again.

The command returns when the keeper has nothing left to do, so that the next box can follow. To upgrade,
replace the executable and run it on one box after the other. Ctrl-C cancels a restart that has
not begun.`,
  options: directoryOption,
} satisfies CommandTable;

const NEW_DEFAULT = `When all boxes run release ${modeSwitchRelease}, the site confirms a write
only when it is on disk. That makes writes slower, and wears SD cards. To decline, run
atoll config set appendfsync everysec before you restart the last box,
or atoll durable --off afterwards.`;

const SILENCE_MS_MAX = 30_000;

/** Returns the exit code: 0 when the box is back, and the site is well. */
export async function restart(argv: readonly string[]): Promise<number> {
  const command = readDirectoryCommand(restartTable, argv);
  if (typeof command === "number") return command;
  const { directory } = command;
  const isInterrupted = watchInterrupt();
  const first = await askBox(directory);
  const obstacle =
    "state" in first ? (olderMemberProblem(first.state) ?? fileProblem(directory)) : undefined;
  if (obstacle !== undefined) return reportError("restart", obstacle);
  const progress = newProgress();
  if ("state" in first && mayBecomeDurable(first.state)) progress.print(NEW_DEFAULT);
  const before = await makeRequest("restart", directory, { kind: "restart" });
  if (typeof before === "number") return before;
  const isNeeded = before.boxes.some(({ isOwn, isSoleVoter }) => isOwn && isSoleVoter);
  progress.print(
    isNeeded
      ? "This box restarts now. The site is small, so it serves no clients until the box is back."
      : "This box restarts as soon as the others can do without it.",
  );
  const fail = (text: string): number => {
    progress.clear();
    return reportError("restart", text);
  };
  const isVisible = isAlive(before.pid);
  let heardMs = performance.now();
  while (!isInterrupted()) {
    await Bun.sleep(FOLLOW_EVERY_MS);
    const reply = await askBox(directory);
    if (!("state" in reply)) {
      // The process ID means nothing outside of the box's container.
      const isGone = isVisible
        ? !isAlive(before.pid)
        : performance.now() > heardMs + SILENCE_MS_MAX;
      if (isGone) return fail("the box process has exited; see its output for the reason");
      continue;
    }
    heardMs = performance.now();
    const { state } = reply;
    if (state.phase !== "running") progress.show(`this box is ${state.phase}`);
    else if (state.runId === before.runId) {
      if (!state.wantsRestart) return fail(state.restartProblem ?? "the restart was cancelled");
      const lateObstacle = olderMemberProblem(state);
      if (lateObstacle !== undefined) {
        await takeBack(directory, before, progress);
        return fail(lateObstacle);
      }
      progress.show(outlookText(state.outlook));
    } else if (state.nodePids.some((pid) => before.nodePids.includes(pid))) {
      return fail("the box is back, but a node could not save its data and was not restarted");
    } else if (isSettled(state)) {
      const releases = state.boxes.map(({ name, release }) => `${name}  Atoll ${release}`);
      const back = `This box is back with Atoll ${state.version}, and the cluster is ok. You can restart the next box.`;
      progress.print([...releases, ...healthLines(state.health), back].join("\n"));
      return 0;
    } else progress.show(outlookText(state.outlook));
  }
  await takeBack(directory, before, progress);
  return INTERRUPTED;
}

function mayBecomeDurable({ isDurable, version }: BoxState): boolean {
  return !isDurable && !isAtLeast(version, modeSwitchRelease);
}

/** A box of the previous release may still have older members, from which this release would cut it off. */
function olderMemberProblem({ boxes }: BoxState): string | undefined {
  return boxes
    .map(({ name, release }) => release && releaseProblem(name, release))
    .find((problem) => problem);
}

/** The box checks its files by the rules of its own release, but this release must start with them. */
function fileProblem(directory: string): string | undefined {
  const path = join(directory, SITE_CONFIG);
  const problem = encodingProblem(attempt(() => readFileSync(path, "latin1")) ?? "");
  if (problem !== undefined) return `${path}: ${problem}`;
  const file = readBoxFile(directory);
  // Outside of the box's container, the secret file may have another path.
  if (typeof file !== "object" || !existsSync(file.secretFile)) return undefined;
  const read = readSecrets(file.secretFile);
  return "problem" in read ? read.problem : undefined;
}

function isSettled({ outlook, boxes }: BoxState): boolean {
  // The voting box of a small site does not wait for a second box that is off or cannot hold its copy.
  const voter = boxes.find(({ isOwn, isSoleVoter }) => isOwn && isSoleVoter);
  if (voter !== undefined) return isWell([voter]);
  const isInSync = boxes.every(({ nodes }) =>
    nodes.every(({ primaryId, isSynchronized }) => primaryId === undefined || isSynchronized),
  );
  // A setting that is changed box by box leaves the site at risk until the last one has it.
  const isAtRest = ["healthy", "idle", "paused"].includes(outlook.state);
  return isAtRest && isWell(boxes) && isInSync;
}

/** A process that has ended stays a zombie until its parent asks for it. */
function isAlive(pid: number): boolean {
  return /^State:\s+[^Z\s]/m.test(
    attempt(() => readFileSync(`/proc/${pid}/status`, "latin1")) ?? "",
  );
}

async function takeBack(directory: string, before: BoxState, progress: Progress): Promise<void> {
  const now = await askBox(directory);
  const isWaiting = "state" in now && now.state.runId === before.runId;
  const reply = isWaiting ? await askBox(directory, { kind: "stay" }) : undefined;
  progress.print(
    reply !== undefined && "state" in reply && reply.refusal === undefined
      ? "The restart was cancelled."
      : `The restart has begun, and continues; ${suggest("status", directory)} shows its progress.`,
  );
}
