/**
 * Remembers in a box's directory that the box was refused because its twin was running. A service manager keeps
 * restarting a refused box, so a cloned card would otherwise take the original's place as soon as that reboots.
 *
 * Nothing tells a clone from an original that has moved to new hardware. So the box that came second is refused, and
 * the operator can reverse that by deleting the file.
 */
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { attempt } from "../base/attempt.ts";
import { failureOf } from "../io/files/disk.ts";
import { writeIfChanged } from "../supervisor/config-file.ts";
import type { Twin } from "./first-calls.ts";
import { rejoinText } from "./folder.ts";
import { BOX_FILE, REFUSAL_FILE } from "./paths.ts";

/** Returns the error text. The refusal is saved only if the twin is established, so that it never bars both boxes. */
export function refuseTwin(directory: string, { ip, isEstablished }: Twin): string {
  if (!isEstablished)
    return (
      `the box on ${ip} is starting with a copy of ${directory}, or with its original. ` +
      `Two boxes cannot share an identity, so start only the original.\n${rejoinText(directory)}`
    );
  const path = join(directory, REFUSAL_FILE);
  // A full disk may still have room for an empty file.
  const failure =
    failureOf(() => writeIfChanged(path, `${ip}\n`)) && failureOf(() => writeFileSync(path, ""));
  const finding = `the box on ${ip} runs with a copy of ${directory}, or with its original`;
  if (failure === undefined) return refusalText(finding, directory);
  return (
    `${finding}. This refusal cannot be saved (${failure}), so keep this box switched off, ` +
    `or it may take the other one's place. ${rejoinText(directory)}`
  );
}

/** Returns an error text if this box has been refused before. The caller must hold the directory's lock. */
export function earlierRefusal(directory: string): string | undefined {
  const path = join(directory, REFUSAL_FILE);
  if (!existsSync(path)) return undefined;
  if (!existsSync(join(directory, BOX_FILE))) {
    // The identity that was refused is gone, and the refusal must not pass to the next one.
    attempt(() => rmSync(path));
    return undefined;
  }
  const ip = attempt(() => readFileSync(path, "latin1"))?.match(/^[\w.:%-]{1,64}$/m)?.[0];
  const twin = ip === undefined ? "another box" : `the box on ${ip}`;
  const finding = `at an earlier start, ${twin} was running with a copy of ${directory}, or with its original`;
  return refusalText(finding, directory);
}

function refusalText(finding: string, directory: string): string {
  return (
    `${finding}. Two boxes cannot share an identity, so this one does not start, even while the other one is off.\n` +
    `${rejoinText(directory)}\n` +
    `To use this box in place of the other one, stop that one for good, delete ${join(directory, REFUSAL_FILE)}, ` +
    "and start this one again. " +
    "This box's data may be old, so if the other boxes still serve all keys, join as a new box instead."
  );
}
