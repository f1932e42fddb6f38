/** Logs why the server failed to start. If damaged files are the cause, it also informs the box that runs the node. */

import { attempt } from "../base/attempt.ts";
import { fromByteText } from "../base/bytes/bytes.ts";
import { leaveDamageNote } from "../io/files/damage-note.ts";
import type { NodeModules } from "../node/modules.ts";
import type { StartFault } from "../persistence/fault.ts";
import { manifestName } from "../persistence/manifest.ts";

export function reportFault(
  { configuration, log }: NodeModules,
  { lines, damaged: kind }: StartFault,
): void {
  for (const line of lines) log.warning(line);
  if (kind === undefined || configuration.get("cluster-bus-site") === "") return;
  const clusterFile = fromByteText(configuration.get("cluster-config-file"));
  const rdb = fromByteText(configuration.get("dbfilename"));
  const directory = fromByteText(configuration.get("appenddirname"));
  const aof = fromByteText(configuration.get("appendfilename"));
  const [file, what] =
    kind === "cluster"
      ? [clusterFile, clusterFile]
      : kind === "rdb"
        ? [rdb, rdb]
        : [`${directory}/${manifestName(aof)}`, "the append-only file"];
  const dataFiles = [rdb, directory, aof];
  const note = { reason: `${what} is damaged`, kind, file, clusterFile, dataFiles };
  attempt(() => leaveDamageNote(".", note));
}
