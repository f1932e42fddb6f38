/** Asks git which code a checkout holds, so that each result of a release's check is tied to that code. */
import { runProgram } from "../tools.ts";

export interface Checkout {
  readonly commit: string;
  /** A hash of all committed files except the documents. */
  readonly code: string;
  /** The files that differ from the commit or are new, except documents. */
  readonly changes: readonly string[];
}

const DOCUMENT = /^(?:docs\/|[^/]+\.md$)/;

export async function readCheckout(directory: string): Promise<Checkout> {
  const git = async (...args: string[]): Promise<string> =>
    (await runProgram(["git", "--no-optional-locks", "-C", directory, ...args])).output;
  const commit = (await git("rev-parse", "HEAD")).trim();
  const tree = await git("ls-tree", "-r", "-z", commit);
  const status = await git("status", "--porcelain", "-z", "--no-renames", "-uall");
  const files = tree.split("\0").filter((entry) => !DOCUMENT.test(entry.replace(/^.*?\t/, "")));
  const changes = status
    .split("\0")
    .map((entry) => entry.slice("XY ".length))
    .filter((path) => path !== "" && !DOCUMENT.test(path));
  return { commit, code: Bun.SHA256.hash(files.join("\0"), "hex"), changes };
}
