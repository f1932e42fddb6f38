/** `atoll durable`: switches a running site of one shard to durable writes. */
import { VOTERS_MIN } from "../../base/redis/votes.ts";
import { type CommandTable, flag } from "../../base/tools/option-rows.ts";
import { askBox, type BoxState } from "../../box/control-socket.ts";
import { suggest } from "../../supervisor/texts.ts";
import { writeText } from "../../terminal/visible.ts";
import { readLine } from "../client/input.ts";
import { reportError } from "../shared/report-error.ts";
import { directoryOption, readDirectoryCommand } from "./command.ts";
import {
  FOLLOW_EVERY_MS,
  INTERRUPTED,
  makeRequest,
  newProgress,
  watchInterrupt,
} from "./requests.ts";

export const durableTable = {
  name: "durable",
  usage: ["[--yes] [--dir PATH]"],
  about: `Switches a running site of one shard to durable writes: a write is confirmed when the majority of
the copies has it on disk. This cannot be undone. Run it on one box, while all boxes answer. Clients
keep working. The command returns when the primary confirms writes in this way.`,
  options: { yes: flag("do not ask for confirmation"), ...directoryOption },
} satisfies CommandTable;

const QUESTION = `Each write will wait for the disks of the majority.
The site will always have one shard, so all of its data must fit into one box.
This cannot be undone. Switch to durable writes? (type 'yes' to accept): `;

/** Returns the exit code: 0 when writes are durable. */
export async function durable(argv: readonly string[]): Promise<number> {
  const command = readDirectoryCommand(durableTable, argv);
  if (typeof command === "number") return command;
  const { directory, values } = command;
  const trial = await makeRequest("durable", directory, { kind: "durable", isTrial: true });
  if (typeof trial === "number") return trial;
  if (!trial.isDurable && !values.yes) {
    writeText(1, QUESTION);
    if ((await readLine()).trim() !== "yes")
      return reportError("durable", "the switch was not confirmed. Nothing was changed");
  }
  const state = await makeRequest("durable", directory, { kind: "durable", isTrial: false });
  return typeof state === "number" ? state : follow(directory);
}

async function follow(directory: string): Promise<number> {
  const isInterrupted = watchInterrupt();
  const progress = newProgress();
  const goesOn = `The switch continues; ${suggest("status", directory)} shows its progress.`;
  while (!isInterrupted()) {
    const reply = await askBox(directory);
    if ("state" in reply) {
      if (isConfirming(reply.state)) {
        progress.print("Writes are durable now.");
        return 0;
      }
      progress.show(
        `switching: ${reply.state.health?.reason || "waiting for the nodes to enter durable mode"}`,
      );
    } else if (reply.isDown) {
      progress.clear();
      return reportError("durable", `${reply.problem}. Start it, and run this command again`);
    }
    await Bun.sleep(FOLLOW_EVERY_MS);
  }
  progress.print(goesOn);
  return INTERRUPTED;
}

function isConfirming({ boxes }: BoxState): boolean {
  return boxes.some(({ nodes }) =>
    nodes.some(
      ({ durable }) => durable?.state === "confirming" && durable.currentIds.length >= VOTERS_MIN,
    ),
  );
}
