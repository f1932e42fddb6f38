/**
 * Finds the Git commit of the sources being built. The executable reports it, and it appears in the names of release
 * files.
 */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "./tools.ts";

export interface Commit {
  /** 8 to 64 hexadecimal digits. */
  readonly id: string;
  /** True if the sources differ from the commit. */
  readonly isDirty: boolean;
  /** When it was made, in seconds since 1970. */
  readonly seconds?: number;
}

/** The files that the executable is made from. */
const SOURCES = /^"?(?:(?:src|assembly|build)\/|(?:package|package-lock|tsconfig)\.json$|LICENSE$)/;

/**
 * The release check sets this variable to `COMMIT:DIRECTORY`. Builds in that directory then keep this commit, so that
 * an edited or committed document does not replace the executable under a running part. The check itself notices if
 * the code changes.
 */
export const PINNED_COMMIT = "RELEASE_CHECK_COMMIT";

/**
 * Returns the commit according to `given`, else to git, else to the note that `git archive` leaves. Returns undefined
 * if none of them knows.
 */
export function findCommit(
  directory = root,
  given = process.env["ATOLL_COMMIT"] ?? "",
): Commit | undefined {
  if (given === "") return fromGit(directory) ?? fromArchive(directory);
  const [, id, dirty] = /^([0-9a-f]{8,64})(-dirty)?$/.exec(given) ?? [];
  if (id !== undefined) return { id, isDirty: dirty !== undefined };
  throw new Error(
    `ATOLL_COMMIT must be at least 8 digits of a commit, with or without "-dirty", not "${given}"`,
  );
}

/** Returns the first 8 digits, as Redis shows them, and `-dirty` if the sources differ. */
export function commitName(commit: Commit): string {
  return `${commit.id.slice(0, 8)}${commit.isDirty ? "-dirty" : ""}`;
}

function fromGit(directory: string): Commit | undefined {
  // Otherwise git would describe a repository around the directory.
  if (!existsSync(join(directory, ".git")) || Bun.which("git") === null) return undefined;
  const commitAt = (revision: string): Commit | undefined =>
    parse(git(directory, "log", "-1", "--no-show-signature", "--format=%H %ct", revision) ?? "");
  const [, pinned, pinnedIn] = /^(\w+):(.*)$/s.exec(process.env[PINNED_COMMIT] ?? "") ?? [];
  if (pinned !== undefined && pinnedIn === directory) return commitAt(pinned);
  const commit = commitAt("HEAD");
  const status = git(directory, "status", "--porcelain", "--no-renames", "-unormal");
  if (commit === undefined || status === undefined) return undefined;
  return { ...commit, isDirty: status.split("\n").some(isChange) };
}

/** New and missing files count only among the sources: a container's build has neither tests nor documents. */
function isChange(statusLine: string): boolean {
  return /^(?:\?\?| D) /.test(statusLine) ? SOURCES.test(statusLine.slice(3)) : statusLine !== "";
}

function git(directory: string, ...args: string[]): string | undefined {
  const run = Bun.spawnSync(["git", "--no-optional-locks", ...args], { cwd: directory });
  return run.success ? run.stdout.toString() : undefined;
}

function fromArchive(directory: string): Commit | undefined {
  return parse(readFileSync(join(directory, "build", "commit.txt"), "utf8"));
}

function parse(text: string): Commit | undefined {
  const [, id, seconds] = /^([0-9a-f]{40,64}) (\d+)$/m.exec(text) ?? [];
  return id === undefined ? undefined : { id, isDirty: false, seconds: Number(seconds) };
}
