/** The part of `atoll check-aof` that verifies the checksums of a server outside a site, and accepts changed bytes. */

import { overwrite } from "../../io/files/append-files.ts";
import type { CheckedFile } from "../../io/files/checked-file.ts";
import { failureOf } from "../../io/files/disk.ts";
import {
  changeText,
  findChange,
  plainPattern,
  RunningSum,
} from "../../persistence/position-sums.ts";
import { confirm, printLine } from "./options.ts";

/**
 * Returns the offset from which the file is not as the server wrote it, or undefined if all its checksums match. With
 * `accepts`, it offers to append a checksum of the whole file, which supersedes the earlier ones.
 */
export function changedFrom(file: CheckedFile, accepts: boolean): number | undefined {
  const span = findChange(file, plainPattern);
  if (span === undefined) return undefined;
  printLine(`${changeText(file.name, span)}, so the writes there may have wrong keys or values.`);
  if (!accepts) {
    printLine(
      "--fix removes these writes and all later ones. --accept-changes keeps all writes as they are now.",
    );
    return span.start;
  }
  printLine("The server will load these writes as they are now.");
  if (!confirm()) return span.start;
  const sum = new RunningSum(0);
  for (const chunk of file.chunks()) sum.add(chunk);
  const failure = failureOf(() => overwrite(file.path, file.length, [sum.line()]));
  if (failure === undefined) return undefined;
  printLine(`Cannot write ${file.name}: ${failure}`);
  return span.start;
}
