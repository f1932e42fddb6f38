/**
 * The code that `atoll leave`, `restart`, `reshape` and `durable` share. Each sends a request (an `OperatorRequest`) to
 * the running box process, and shows the progress until the request is carried out.
 */

import {
  askBox,
  type BoxState,
  type ControlReply,
  type NoReply,
} from "../../box/control-socket.ts";
import { endedText, readBoxFile, startCommand } from "../../box/folder.ts";
import { Progress } from "../../box/output.ts";
import { holdsBox } from "../../box/paths.ts";
import type { OperatorRequest } from "../../keeper/effects.ts";
import { outputColumns } from "../../terminal/status-line.ts";
import { reportError } from "../shared/report-error.ts";
import { findLayout } from "./layout.ts";
import { Patience } from "./patience.ts";

export const FOLLOW_EVERY_MS = 200;
/** The code that a shell shows after Ctrl-C. */
export const INTERRUPTED = 130;

/**
 * Returns the box's state after it has accepted the request. Otherwise prints the reason, and returns the exit code.
 */
export async function makeRequest(
  tool: string,
  directory: string,
  request: OperatorRequest,
): Promise<BoxState | number> {
  const reply = await sendRequest(tool, directory, request);
  return typeof reply === "number" ? reply : reply.state;
}

/** Like `makeRequest`, but returns the whole reply. */
export async function sendRequest(
  tool: string,
  directory: string,
  request: OperatorRequest,
): Promise<ControlReply | number> {
  if (!holdsBox(directory)) {
    const reason = findLayout(directory)
      ? `${directory} was created by atoll up without --join, ` +
        "and this command is for a box of a site; set that box's directory with --dir"
      : `there is no box in ${directory}; set its directory with --dir`;
    return reportError(tool, reason);
  }
  const reply = await askPatiently(directory, request);
  if ("state" in reply) return reply.refusal ? reportError(tool, reply.refusal) : reply;
  const file = reply.isDown ? readBoxFile(directory) : undefined;
  if (typeof file !== "object") return reportError(tool, reply.problem);
  if (file.record.hasEnded) return reportError(tool, endedText(directory));
  return reportError(tool, `${reply.problem}. To start it, run:\n${startCommand(directory, file)}`);
}

async function askPatiently(
  directory: string,
  request: OperatorRequest,
): Promise<ControlReply | NoReply> {
  const patience = new Patience(request.kind);
  const progress = newProgress();
  let reply = await askBox(directory, request);
  while ("state" in reply && reply.refusal && patience.lasts(reply.state, performance.now())) {
    progress.show(
      request.kind === "found"
        ? "listening for calls from an existing site"
        : "waiting until all slots have a primary again",
    );
    await Bun.sleep(FOLLOW_EVERY_MS);
    reply = await askBox(directory, request);
  }
  progress.clear();
  return reply;
}

export function newProgress(): Progress {
  return new Progress({ write: (text) => void process.stdout.write(text), columns: outputColumns });
}

/** From now on, the first Ctrl-C only makes the returned function return true. */
export function watchInterrupt(): () => boolean {
  let isInterrupted = false;
  for (const signal of ["SIGINT", "SIGTERM"] as const) {
    process.once(signal, () => {
      isInterrupted = true;
    });
  }
  return () => isInterrupted;
}
