/** `atoll reshape`: changes the numbers of shards and replicas of a running site. */
import { type CommandTable, count, flag } from "../../base/tools/option-rows.ts";
import { isAtLeast } from "../../base/version.ts";
import { askBox } from "../../box/control-socket.ts";
import { REPLICAS_MAX } from "../../box/option-table.ts";
import { boxesMin } from "../../keeper/limits.ts";
import { INTENDED_SIZE_RELEASE, UPGRADE_FIRST } from "../../keeper/small/intended-size.ts";
import { NODES_MAX } from "../../supervisor/directory.ts";
import { writeText } from "../../terminal/visible.ts";
import { readLine } from "../client/input.ts";
import { reportError } from "../shared/report-error.ts";
import { directoryOption, readDirectoryCommand } from "../up/command.ts";
import { FOLLOW_EVERY_MS, newProgress, sendRequest, watchInterrupt } from "../up/requests.ts";
import { ReshapeSession } from "./session.ts";
import { inspectSite } from "./stored-data.ts";

export const reshapeTable = {
  name: "reshape",
  usage: [
    "[--shards N] [--replicas N] [--dry-run] [--yes] [--dir PATH]",
    "--boxes N [--dry-run] [--dir PATH]",
  ],
  about: `Changes the numbers of shards and replicas of a running site. Run it on one box, while all boxes
answer. It shows the plan and what will stop working, asks, and returns when the site has its new
shape. The site keeps serving. The change continues after Ctrl-C or a power failure: repeat the
command to watch it, or give the old numbers to take it back.`,
  options: {
    shards: count("N", "the number of primaries, which share the slots", 1, NODES_MAX),
    replicas: count(
      "N",
      "the number of replicas for each primary; if you have never chosen it, one shard gets 2 and several get 1",
      0,
      REPLICAS_MAX,
    ),
    boxes: count(
      "N",
      "after the loss of a box: accept that the site has only this many boxes with data",
      1,
      boxesMin - 1,
    ),
    "dry-run": flag("run the checks and show the plan, but change nothing"),
    yes: flag("do not ask for confirmation"),
    ...directoryOption,
  },
  notes: `The exit code is 0 when the site has the new shape or a dry run finds no obstacle, 130 after Ctrl-C,
and otherwise 1.`,
} satisfies CommandTable;

/** Returns the exit code. */
export async function reshape(argv: readonly string[]): Promise<number> {
  const command = readDirectoryCommand(reshapeTable, argv);
  if (typeof command === "number") return command;
  const { directory, values } = command;
  const { shards, replicas, boxes } = values;
  const hasShape = shards !== undefined || replicas !== undefined;
  if (boxes !== undefined) {
    if (hasShape) return reportError("reshape", "give --boxes without --shards and --replicas");
    return acceptSize(directory, boxes, values["dry-run"]);
  }
  if (!hasShape)
    return reportError("reshape", "give the new shape with --shards, --replicas, or both");
  const progress = newProgress();
  const session = new ReshapeSession(
    { directory, shards, replicas, isDryRun: values["dry-run"], isConfirmed: values.yes },
    {
      progress,
      watchInterrupt,
      askBox: () => askBox(directory),
      sendRequest: (request) => sendRequest("reshape", directory, request),
      inspect: (boxes, change) => inspectSite(directory, boxes, change),
      pause: () => Bun.sleep(FOLLOW_EVERY_MS),
      askUser: (question) => {
        writeText(1, question);
        return readLine();
      },
      fail: (text) => {
        progress.clear();
        return reportError("reshape", text);
      },
    },
  );
  return session.run();
}

async function acceptSize(directory: string, boxCount: number, isTrial: boolean): Promise<number> {
  // A box of the previous release would drop the request without a reason.
  const first = await askBox(directory);
  if ("state" in first && !isAtLeast(first.state.version, INTENDED_SIZE_RELEASE))
    return reportError("reshape", UPGRADE_FIRST);
  const reply = await sendRequest("reshape", directory, { kind: "acceptSize", boxCount, isTrial });
  if (typeof reply === "number") return reply;
  const text = isTrial
    ? "This was a dry run. Nothing was changed."
    : "The site is now small by choice, so its size no longer counts as a risk.";
  writeText(1, `${text}\n`);
  return 0;
}
