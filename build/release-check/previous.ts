/** Provides the executables of earlier releases, for the upgrades and the benchmarks of a release's check. */
import { appendFileSync, copyFileSync, existsSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { previousRelease, releaseIn } from "../../src/base/version.ts";
import { runProgram } from "../tools.ts";
import { type RunSetting, runLogged } from "./logged-run.ts";
import { CHECK_FOLDER } from "./results.ts";

export interface EarlierRelease {
  readonly version: string;
  readonly commit: string;
  /** Without it, the executable is built from the commit. */
  readonly path?: string | undefined;
}

export const PREVIOUS_RELEASE: EarlierRelease = { version: previousRelease, commit: "af838990" };
/** The release before the previous one. Its boxes must be refused. */
export const OLDER_RELEASE: EarlierRelease = { version: "0.4.0", commit: "576804e8" };

/** Returns the path of the executable, and notes its version in the log. Throws an error if it is another release. */
export async function earlierExecutable(
  { version, commit, path }: EarlierRelease,
  setting: RunSetting,
): Promise<string> {
  const executable = path ?? (await buildOnce(commit, setting));
  const { output } = await runProgram([executable, "--version"]);
  if (releaseIn(output) !== version)
    throw new Error(`${executable} is not release ${version}: ${output.trim()}`);
  appendFileSync(setting.log, `${executable}: ${output}`);
  return executable;
}

/** Builds outside the checkout, so that the release gets only its own packages and its own runtime. */
async function buildOnce(commit: string, setting: RunSetting): Promise<string> {
  const executable = join(setting.directory, CHECK_FOLDER, `atoll-${commit}`);
  if (existsSync(executable)) return executable;
  const work = mkdtempSync(join(tmpdir(), "atoll-previous-"));
  try {
    const archive = join(work, "sources.tar");
    const failure =
      (await runLogged(["git", "archive", "--output", archive, commit], setting)) ??
      (await runLogged(["tar", "--extract", "--file", archive, "--directory", work], setting)) ??
      (await runLogged(["node", "build/run.mjs", "build"], { ...setting, directory: work }));
    if (failure !== undefined)
      throw new Error(
        `cannot build commit ${commit}; see ${setting.log}, or name its executable with --previous or --older`,
      );
    const fresh = `${executable}.${process.pid}.tmp`;
    copyFileSync(join(work, "build/out/atoll"), fresh);
    renameSync(fresh, executable);
    return executable;
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}
