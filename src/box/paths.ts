/** The names in a box's directory. Each node has a directory there, with its port as the name. */

import { existsSync, statSync } from "node:fs";
import { join } from "node:path";
import { codeOf } from "../io/system-error.ts";
import { BOX_SOCKET } from "../resp/site-orders.ts";

export const BOX_FILE = "atoll-box.json";
/** The output of a box that runs in the background. */
export const BOX_LOG = "atoll-box.log";
export const SITE_CONFIG = "site.conf";

/** The directory of the box that the Debian package runs. */
export const SERVICE_DIRECTORY = "/var/lib/atoll/site";

/** A box that has not joined a site yet has no box file, so its socket counts, too. */
export function holdsBox(directory: string): boolean {
  return [BOX_FILE, BOX_SOCKET].some((name) => existsSync(join(directory, name)));
}

/** Returns what to do if this user may not look into the directory. */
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
