/**
 * Parts of the messages of `atoll up` and of a box. A command that they suggest is written so that the user can run it
 * in the current directory.
 */
import { realpathSync } from "node:fs";
import { basename, isAbsolute, relative, resolve } from "node:path";
import { attempt } from "../base/attempt.ts";
import { currentDirectory } from "../terminal/environment.ts";
import { DIRECTORY } from "./directory.ts";

/** Returns the program's name as it was called. A path is made relative to the working directory. */
export function programName(
  calledAs = process.argv0,
  workingDirectory = currentDirectory(),
): string {
  const name = basename(calledAs);
  if (name === "" || name.startsWith("bun")) return "atoll";
  if (!calledAs.includes("/")) return name;
  const absolute = resolve(workingDirectory ?? "/", calledAs);
  if (isOnPath(absolute)) return "atoll";
  const path = relative(workingDirectory ?? absolute, absolute);
  if (path === "" || path.startsWith("..") || isAbsolute(path)) return absolute;
  return path.includes("/") ? path : `./${path}`;
}

/** Returns true if the command `atoll` runs this file. */
function isOnPath(path: string): boolean {
  const found = Bun.which("atoll");
  return found !== null && attempt(() => realpathSync(found) === realpathSync(path)) === true;
}

/** In a deleted directory, the runtime would look for a relative path beside the executable. */
export function directoryProblem(directory: string): string | undefined {
  if (isAbsolute(directory) || currentDirectory() !== undefined) return undefined;
  return "the current directory was deleted; go to another one, or give --dir an absolute path";
}

/** Returns a command line of this program, with quotes where a shell needs them. */
export function commandLine(...words: readonly string[]): string {
  const quoted = (word: string): string =>
    /^[\w./:=@%+,-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
  return [programName(), ...words].map(quoted).join(" ");
}

/** Returns the command line of `subcommand` for the cluster in `directory`. */
export function suggest(
  subcommand: "status" | "down" | "up" | "leave" | "verify" | "restart",
  directory: string,
  ...options: readonly string[]
): string {
  if (resolve(directory) === resolve(DIRECTORY)) return commandLine(subcommand, ...options);
  return commandLine(
    subcommand,
    ...options,
    "--dir",
    directory.startsWith("-") ? `./${directory}` : directory,
  );
}

export function describeRoles(primaries: number, replicas: number): string {
  return (
    `${primaries} ${primaries === 1 ? "primary" : "primaries"} and ${replicas} ` +
    `${replicas === 1 ? "replica" : "replicas"}`
  );
}
