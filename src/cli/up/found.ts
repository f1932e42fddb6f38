/** `atoll found`: tells a waiting box to create a site by itself. */
import { resolve } from "node:path";
import type { CommandTable } from "../../base/tools/option-rows.ts";
import { askBox, type BoxState } from "../../box/control-socket.ts";
import { isServed } from "../../box/output.ts";
import { poll } from "../../remote/poll.ts";
import { suggest } from "../../supervisor/texts.ts";
import { reportError } from "../shared/report-error.ts";
import { causeLines } from "../status/causes.ts";
import { defaultDirectory, directoryOption, readDirectoryCommand } from "./command.ts";
import { FOLLOW_EVERY_MS, makeRequest, newProgress } from "./requests.ts";

export const foundTable = {
  name: "found",
  usage: ["[--dir PATH]"],
  about: `Creates a new, empty site on this box alone. First start the box with atoll up --join and its own
address. Further boxes join with the same command, and automatic failover begins with the third.

Run it once, and never from a script that runs at each start: a box that has lost its disk must wait
for its site. The command refuses if there is any sign of an existing site.`,
  options: directoryOption,
} satisfies CommandTable;

/** A service manager returns before the box has opened its socket and made its first calls. */
const STARTED_WITHIN_MS = 10_000;
const SERVED_WITHIN_MS = 60_000;

/** Returns the exit code: 0 when the new site accepts writes. */
export async function found(argv: readonly string[]): Promise<number> {
  const command = readDirectoryCommand(foundTable, argv);
  if (typeof command === "number") return command;
  let { directory } = command;
  let state: BoxState | undefined;
  const reaches = async (isReached: (state: BoxState) => boolean): Promise<boolean> => {
    // The default directory depends on where a box runs.
    directory = resolve(command.values.dir ?? defaultDirectory());
    const reply = await askBox(directory);
    state = "state" in reply ? reply.state : undefined;
    return state !== undefined && isReached(state);
  };
  await poll(() => reaches(({ phase }) => phase === "running"), STARTED_WITHIN_MS, FOLLOW_EVERY_MS);
  const granted = await makeRequest("found", directory, { kind: "found" });
  if (typeof granted === "number") return granted;
  if (!(await poll(() => reaches(acceptsWrites), SERVED_WITHIN_MS, FOLLOW_EVERY_MS))) {
    const advice = `${suggest("status", directory)} shows why`;
    return reportError("found", `the site was created, but does not accept writes yet; ${advice}`);
  }
  const { advice, health } = state ?? granted;
  const lines = [
    "The site is running on this box.",
    "",
    ...advice,
    ...causeLines([], health?.notes),
  ];
  newProgress().print(lines.join("\n"));
  return 0;
}

function acceptsWrites({ outlook, boxes, health }: BoxState): boolean {
  return outlook.state !== "forming" && isServed(boxes) && health.level !== "down";
}
