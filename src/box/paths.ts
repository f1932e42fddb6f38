/**
 * The names of the files in a box's directory, for the box and the command-line tools. Each node has a subdirectory
 * there, named after its port.
 */

import { existsSync, statSync } from "node:fs";
import { join } from "node:path";
import { codeOf } from "../io/system-error.ts";
import { BOX_SOCKET } from "../resp/site-instructions.ts";

export const BOX_FILE = "atoll-box.json";
/** A second copy of `BOX_FILE` in a small site, where no majority could replace a damaged one. */
export const SPARE_BOX_FILE = "atoll-box.spare.json";
/** The log file of a box that runs in the background. */
export const BOX_LOG = "atoll-box.log";
/** Exists in the directory of a box that was refused as a clone (`refusal.ts`). */
export const REFUSAL_FILE = "atoll-box.refused";
export const SITE_CONFIG = "site.conf";

/** The directory of the box that the Debian package runs. */
export const SERVICE_DIRECTORY = "/var/lib/atoll/site";

/**
 * Returns true if the directory belongs to a box. The control socket is enough, because a box has no `atoll-box.json`
 * until it has joined a site.
 */
export function holdsBox(directory: string): boolean {
  return [BOX_FILE, BOX_SOCKET].some((name) => existsSync(join(directory, name)));
}

/** Returns an error text with advice if the current user lacks permission to access the directory. */
export function accessProblem(directory: string): string | undefined {
  try {
    statSync(join(directory, BOX_FILE));
    return undefined;
  } catch (error) {
    return codeOf(error) === "EACCES" ? deniedText(directory) : undefined;
  }
}

export function deniedText(directory: string): string {
  return `${directory} belongs to another user; run this command as that user, or with sudo`;
}
