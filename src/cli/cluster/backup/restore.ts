/** `atoll cluster restore`: replaces the keys and functions of a cluster with the contents of a backup. */
import { openFolder } from "../../../backup/plain-files.ts";
import { restoreParts, unchanged } from "../../../backup/restore.ts";
import { BackupFault } from "../../../backup/store.ts";
import { fromByteText } from "../../../base/bytes/bytes.ts";
import { addressIn } from "../manager/addresses.ts";
import type { ClusterManager } from "../manager/manager.ts";
import { backupToolOf } from "./tool.ts";

export async function restore(
  manager: ClusterManager,
  [server = "", path = ""]: readonly string[],
): Promise<boolean> {
  const address = addressIn(manager, [server]);
  const tool = backupToolOf(manager);
  try {
    const parts = openFolder(path);
    // This command refuses a server without cluster mode.
    await manager.load(address);
    await restoreParts(tool, address, parts, {
      source: fromByteText(path),
      isWary: false,
      isConfirmed: manager.clusterOptions.has("yes"),
      allowsIncomplete: manager.clusterOptions.has("allow-incomplete"),
      isForced: manager.clusterOptions.has("force"),
    });
    return true;
  } catch (error) {
    const fault = unchanged(error);
    if (!(fault instanceof BackupFault)) throw fault;
    tool.say("error", `${fault.message}.`);
    return false;
  }
}
