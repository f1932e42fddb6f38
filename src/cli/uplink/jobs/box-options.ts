/**
 * Reads the uplink's addresses and options from the site's shared configuration, so that `start-now`, `skip` and
 * `remove` need no arguments when they run on a box.
 */

import { resolve } from "node:path";
import { assert } from "../../../base/assert.ts";
import { addressText } from "../../../base/net/address.ts";
import { askBox } from "../../../box/control-socket.ts";
import { readBoxFile } from "../../../box/folder.ts";
import { uplinkWords } from "../../../box/share/box-settings.ts";
import { parseSiteConfig } from "../../../box/share/config.ts";
import { commandLine } from "../../../supervisor/texts.ts";
import type { UplinkOptions } from "../../../uplink-daemon/options.ts";
import { parseArguments } from "../../shared/option-table.ts";
import { defaultDirectory } from "../../up/command.ts";
import { type JobOptions, uplinkOptionsOf, uplinkTable } from "../options.ts";

/**
 * Returns the uplink options of the box in the directory `given`. Throws an error for the user if the job cannot run
 * with them.
 */
export async function optionsOfBox(
  job: JobOptions,
  given: string | undefined,
): Promise<UplinkOptions> {
  const directory = resolve(given ?? defaultDirectory());
  const file = readBoxFile(directory);
  const remedy = "Give the site's HOST:PORT, the centre's URL and the uplink's options";
  if (typeof file !== "object")
    throw new Error(file ?? `there is no box in ${directory}. ${remedy}, or --dir`);
  if (file.isWitness) throw new Error("this box is a witness; run the command on a box with data");
  const reply = await askBox(directory);
  const own = "state" in reply ? reply.state.boxes.find(({ isOwn }) => isOwn) : undefined;
  const address = addressText(file.bind ?? "127.0.0.1", own?.nodes[0]?.port ?? file.port);
  const access = [address, `--secret-file=${file.secretFile}`];
  const { settings } = parseSiteConfig(file.record.shared?.text ?? "");
  const words = uplinkWords(settings);
  const command = commandLine("uplink", job.name, ...access, ...words);
  if (words.length === 0)
    throw new Error(
      "the site's configuration has no uplink. Add the centre's URL and the uplink's options to this command:\n" +
        `${command}`,
    );
  if (job.name === "remove" && job.formerCentre === undefined && !job.isDryRun) {
    const names = [...settings.keys()].filter((name) => name.startsWith("uplink-"));
    const unset = commandLine("config", "unset", ...names, "--dir", directory);
    throw new Error(
      `the site's uplink must be stopped first. Run these two commands:\n${unset}\n${command}`,
    );
  }
  const parsed = parseArguments(uplinkTable, [...access, ...words]);
  assert(parsed.kind === "arguments", "the shared settings were checked before they were stored");
  return uplinkOptionsOf(parsed.values, parsed.words, true);
}
