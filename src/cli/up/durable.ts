/** `atoll durable`: switches a running site to durable writes, or back to asynchronous ones. */
import { SLOT_COUNT } from "../../base/redis/hash-slot.ts";
import { type CommandTable, flag } from "../../base/tools/option-rows.ts";
import { isAtLeast, modeSwitchRelease } from "../../base/version.ts";
import { askBox, type BoxState } from "../../box/control-socket.ts";
import { NEEDS_UPGRADE } from "../../keeper/durable.ts";
import { countOf } from "../../keeper/ranges.ts";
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
  usage: ["[--off] [--yes] [--dir PATH]"],
  about: `Switches a running site to durable writes: a write is confirmed only when it is on enough disks.
That is also the default, but after this command, reads rely on no clock either.
With --off, the site gives the promise up. Run it on one box, while all boxes answer. Clients keep
working. The command returns when all nodes have changed.`,
  options: {
    off: flag("give the promise up: confirm writes before they are on disk"),
    yes: flag("do not ask for confirmation"),
    ...directoryOption,
  },
} satisfies CommandTable;

const QUESTION_ON = `Each write will wait until it is on disk, which takes time and wears SD cards.
Switch to durable writes? (type 'yes' to accept): `;

const QUESTION_OFF = `Writes will be confirmed before they are on disk, or on another box.
A power failure or a failover can then lose the confirmed writes of the last seconds.
Give up durable writes? (type 'yes' to accept): `;

/** Returns the exit code: 0 when the site is in the mode that was asked for. */
export async function durable(argv: readonly string[]): Promise<number> {
  const command = readDirectoryCommand(durableTable, argv);
  if (typeof command === "number") return command;
  const { directory, values } = command;
  const isOff = values.off === true;
  const request = { kind: "durable", isOff } as const;
  const trial = await makeRequest("durable", directory, { ...request, isTrial: true });
  if (typeof trial === "number") return trial;
  // A box of the previous release would take this request for one to turn the mode on.
  if (isOff && !isAtLeast(trial.version, modeSwitchRelease))
    return reportError("durable", NEEDS_UPGRADE);
  if (trial.isDurable === isOff && !values.yes) {
    writeText(1, isOff ? QUESTION_OFF : QUESTION_ON);
    if ((await readLine()).trim() !== "yes")
      return reportError("durable", "the switch was not confirmed. Nothing was changed");
  }
  const state = await makeRequest("durable", directory, { ...request, isTrial: false });
  if (typeof state === "number") return state;
  return follow(directory, isOff);
}

async function follow(directory: string, isOff: boolean): Promise<number> {
  const isInterrupted = watchInterrupt();
  const progress = newProgress();
  const goesOn = `The switch continues; ${suggest("status", directory)} shows its progress.`;
  while (!isInterrupted()) {
    const reply = await askBox(directory);
    if ("state" in reply) {
      if (reply.state.isDurable === isOff) {
        progress.clear();
        return reportError("durable", "another command has switched the site back");
      }
      if (isOff ? hasLeftMode(reply.state) : isConfirming(reply.state)) {
        progress.print(isOff ? "Writes are no longer durable." : "Writes are durable now.");
        return 0;
      }
      progress.show(
        `switching: ${reply.state.health?.reason || "waiting for the nodes to change their mode"}`,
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

/** Returns true once the primaries of all slots confirm writes, and count the disks of all replicas that answer. */
export function isConfirming({ boxes }: BoxState): boolean {
  const nodes = boxes.flatMap((box) => box.nodes);
  const leaders = nodes.filter(({ durable }) => durable?.state === "confirming");
  const currentIds = leaders.flatMap(({ durable }) => durable?.currentIds ?? []);
  return (
    countOf(leaders.flatMap(({ slots }) => slots)) >= SLOT_COUNT &&
    nodes.every(({ id, primaryId }) => primaryId === undefined || currentIds.includes(id))
  );
}

function hasLeftMode({ boxes }: BoxState): boolean {
  return boxes.every(
    ({ silence, absent, nodes }) =>
      silence === undefined && absent.length === 0 && nodes.every(({ durable }) => !durable),
  );
}
