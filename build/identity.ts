/**
 * Prepares the metadata that is embedded in the executable: its commit, and the license notices of the bundled
 * software.
 */
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { commitName, findCommit } from "./commit.ts";
import { ownerContact } from "./contact.ts";
import { noticesText } from "./notices/notices.ts";
import { root } from "./tools.ts";

/** `src/cli/licenses.ts` embeds this file. It names the commit, so the executable is built again after a commit. */
export const NOTICES_FILE = "build/out/notices.txt";

/** Writes the notices if they have changed. Returns the flags of `bun build` that set the commit. */
export function prepareIdentity(): string[] {
  const commit = findCommit();
  const name = commit === undefined ? "unknown" : commitName(commit);
  const path = join(root, NOTICES_FILE);
  const text = noticesText(name, ownerContact());
  if (!existsSync(path) || readFileSync(path, "utf8") !== text) {
    const fresh = `${path}.${process.pid}.tmp`;
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(fresh, text);
    renameSync(fresh, path);
  }
  return ["--define", `BUILT_FROM_COMMIT=${JSON.stringify(name)}`];
}
