/**
 * `atoll leave`: removes this box from its site. With `--box`, it permanently removes another box that no longer
 * responds.
 */

import { type CommandTable, flag, text } from "../../base/tools/option-rows.ts";
import { askBox } from "../../box/control-socket.ts";
import { readBoxFile } from "../../box/folder.ts";
import { outlookText } from "../../box/output.ts";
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

export const leaveTable = {
  name: "leave",
  usage: ["[--cancel] [--dir PATH]", "--box NAME [--lose-data] [--dir PATH]"],
  about: `Takes this box out of its cluster. Its slots and replicas first move to the other boxes. The command
returns when the box has left and stopped. After Ctrl-C the box continues to leave.`,
  options: {
    cancel: flag("cancel the removal, and keep this box in the site"),
    box: text(
      "NAME",
      "remove another box instead, which does not respond and will not return; atoll status shows the names",
    ),
    "lose-data": flag(
      "with --box: remove it even if no other box has a copy of its slots, which then start empty, " +
        "or if a durable site confirms no writes without it",
    ),
    ...directoryOption,
  },
} satisfies CommandTable;

/** Returns the exit code: 0 when the box has left. */
export async function leave(argv: readonly string[]): Promise<number> {
  const command = readDirectoryCommand(leaveTable, argv);
  if (typeof command === "number") return command;
  const { directory } = command;
  const { cancel, box, "lose-data": losesData } = command.values;
  if (losesData && box === undefined) {
    return reportError(
      "leave",
      "--lose-data needs --box; a running box leaves without losing data",
    );
  }
  if (cancel && box !== undefined) {
    return reportError(
      "leave",
      "--cancel cannot be used with --box: a box that was given up cannot return with its data",
    );
  }
  if (cancel) return stay(directory);
  return box === undefined ? leaveSite(directory) : dismiss(directory, box, losesData);
}

async function stay(directory: string): Promise<number> {
  const state = await makeRequest("leave", directory, { kind: "stay" });
  if (typeof state === "number") return state;
  newProgress().print("This box stays. If it has given slots away, it gets its share again.");
  return 0;
}

async function dismiss(directory: string, name: string, losesData: boolean): Promise<number> {
  const state = await makeRequest("leave", directory, { kind: "dismiss", name, losesData });
  if (typeof state === "number") return state;
  newProgress().print(
    `${name} has been removed from the site. ` +
      `The other boxes will replace its nodes; ${suggest("status", directory)} shows their progress.`,
  );
  if (losesData && state.isDurable)
    newProgress().print("If too few copies are left, run atoll recover.");
  return 0;
}

async function leaveSite(directory: string): Promise<number> {
  const isInterrupted = watchInterrupt();
  const first = await makeRequest("leave", directory, { kind: "leave" });
  if (typeof first === "number") return first;
  const progress = newProgress();
  progress.print("This box is leaving. Its data moves to the other boxes first.");
  while (!isInterrupted()) {
    await Bun.sleep(FOLLOW_EVERY_MS);
    const reply = await askBox(directory);
    if ("state" in reply) {
      progress.show(outlookText(reply.state.outlook));
      if (ownState(directory) !== "member") continue;
      progress.print("The box stays in the site: its removal was cancelled.");
      return 1;
    }
    if (!reply.isDown) continue;
    const hasLeft = ownState(directory) === "ended";
    progress.print(
      hasLeft
        ? `This box has left, and has stopped. ${directory} is not needed any more.`
        : "The box stopped before it had finished leaving. It will continue at its next start.",
    );
    return hasLeft ? 0 : 1;
  }
  progress.print(
    `The box continues to leave; ${suggest("leave", directory, "--cancel")} lets it stay.`,
  );
  return INTERRUPTED;
}

function ownState(directory: string): string | undefined {
  const file = readBoxFile(directory);
  if (typeof file !== "object") return undefined;
  const { id, site, hasEnded } = file.record;
  return hasEnded ? "ended" : site.members.find((member) => member.id === id)?.state;
}
