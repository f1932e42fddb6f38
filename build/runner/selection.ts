/** Chooses the test files of a run, for `test.ts` and `stress.ts`. */
import { existsSync } from "node:fs";
import { isAbsolute, join, normalize, relative } from "node:path";
import { root, runProgram } from "../tools.ts";
import type { PoolName } from "./pools.ts";

export const TEST_FILES = "test/**/*.test.ts";
export const INSTALL_FILES = "test/install/*.install.ts";

export function filesOf(glob: string): string[] {
  return [...new Bun.Glob(glob).scanSync(root)].sort();
}

/** Such a file takes long at any size. A quick run has it only if a pattern names it. */
export function isSlow(file: string): boolean {
  return file.endsWith(".slow.test.ts");
}

/** Returns the files whose path contains one of the patterns. Throws an error if a pattern matches none. */
export function filesMatching(patterns: readonly string[], files: readonly string[]): string[] {
  const found = patterns.flatMap((pattern) => {
    const part =
      isAbsolute(pattern) && pattern.startsWith(root)
        ? relative(root, pattern)
        : normalize(pattern);
    const matches = files.filter((file) => file.includes(part));
    if (matches.length === 0) throw new Error(`no test file has "${pattern}" in its path`);
    return matches;
  });
  return [...new Set(found)];
}

/** Returns the files that differ from a commit, or that git does not know yet. */
export async function changedFiles(commit: string): Promise<string[]> {
  const lists = await Promise.all([
    runProgram(["git", "diff", "--name-only", "--no-renames", "-z", commit, "--"]),
    runProgram(["git", "ls-files", "--others", "--exclude-standard", "-z"]),
  ]);
  return lists.flatMap(({ output }) => output.split("\0").slice(0, -1));
}

/**
 * Returns true if `bun test --changed` can choose among the files of a pool. It follows imports, and so does not see
 * that a test depends on the compiled engine, on the executable, on a file that it reads, or on one that was deleted.
 * After such a change the whole pool runs.
 */
export function canFollowImports(pool: PoolName, changed: readonly string[]): boolean {
  const imported = pool === "computation" ? /^(?:src|test)\/.*\.tsx?$/ : /^test\/.*\.ts$/;
  return changed.every((path) => imported.test(path) && existsSync(join(root, path)));
}
