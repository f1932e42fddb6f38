/** Measures an append-only file for code that compares or keeps such files. */
import { statSync } from "node:fs";
import { attempt } from "../../base/attempt.ts";
import { findLogEnd } from "../../persistence/log-end.ts";
import { CheckedFile } from "./checked-file.ts";
import { pathBytes } from "./path.ts";

/** Returns the size of the file without any reserved space, or 0 if the file is missing. */
export function logLengthOf(path: string): number {
  const file = CheckedFile.open(path);
  if (typeof file === "string") return attempt(() => statSync(pathBytes(path)).size) ?? 0;
  const end = attempt(() => findLogEnd(file));
  file.close();
  return end?.length ?? file.length;
}
