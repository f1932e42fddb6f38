/** Builds the `atoll check-aof` command that the log advises when the append-only file cannot be loaded. */
import type { Configuration } from "../../config/configuration.ts";
import { manifestName } from "../../persistence/manifest.ts";

/** The command names the manifest by its whole path, so that it can be run in any directory. */
export function checkCommand(configuration: Configuration, ...options: string[]): string {
  const name = manifestName(configuration.get("appendfilename"));
  const path = `${configuration.get("dir")}/${configuration.get("appenddirname")}/${name}`;
  const word = /^[\w./-]+$/.test(path) ? path : `'${path.replaceAll("'", "'\\''")}'`;
  return ["atoll check-aof", ...options, word].join(" ");
}
