/** Measures an append-only file for code that compares or keeps such files. */
import { statSync } from "node:fs";
import { attempt } from "../../base/attempt.ts";
import { findLogEnd } from "../../persistence/log-end.ts";
import { READ_WITHOUT_WAITING, withFile } from "./disk-steps.ts";
import { pathBytes } from "./path.ts";
import { FileSource } from "./snapshot-files.ts";

/**
 * Returns the size of the file without any reserved space, or 0 if the file is missing. This may read the whole file,
 * so it uses a `FileSource`, which reuses one buffer, because a full node has little memory to spare.
 */
export function logLengthOf(path: string): number {
  const end = attempt(() =>
    withFile(path, READ_WITHOUT_WAITING, (descriptor) => findLogEnd(new FileSource(descriptor))),
  );
  return end?.length ?? attempt(() => statSync(pathBytes(path)).size) ?? 0;
}
