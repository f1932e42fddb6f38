/** Asks git which code a checkout holds, so that each result of a release's check is tied to that code. */
import { runProgram } from "../tools.ts";

export interface Checkout {
  readonly commit: string;
  /** A hash of all committed files except documents and records of runs. */
  readonly code: string;
  /** The files that differ from the commit or are new, with the same exceptions. */
  readonly changes: readonly string[];
}

const NOT_CODE = /^(?:docs\/.*|.+\.md|test\/release-results\.jsonl|test\/costs-\w+\.tsv)$/;

export async function readCheckout(directory: string): Promise<Checkout> {
  const git = async (...args: string[]): Promise<string> =>
    (await runProgram(["git", "--no-optional-locks", "-C", directory, ...args])).output;
  const commit = (await git("rev-parse", "HEAD")).trim();
  const tree = await git("ls-tree", "-r", "-z", commit);
  const status = await git("status", "--porcelain", "-z", "--no-renames", "-uall");
  const files = tree.split("\0").filter((entry) => !NOT_CODE.test(entry.replace(/^.*?\t/, "")));
  const changes = status
    .split("\0")
    .map((entry) => entry.slice("XY ".length))
    .filter((path) => path !== "" && !NOT_CODE.test(path));
  return { commit, code: Bun.SHA256.hash(files.join("\0"), "hex"), changes };
}
