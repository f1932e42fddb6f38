/**
 * Reads a node's data through its RDB file, for `atoll backup --salvage`. Replicas of Redis and Valkey
 * refuse SYNC while their primary is gone, but they still accept SAVE.
 */
import { statSync } from "node:fs";
import { attempt } from "../base/attempt.ts";
import { pathBytes } from "../io/files/path.ts";
import { openPart } from "./plain-files.ts";
import { ask, type Shard, settingOf } from "./shards.ts";
import { BackupFault } from "./store.ts";
import type { BackupTool } from "./tool.ts";

export async function readSavedFile(
  tool: BackupTool,
  { node }: Shard,
  consume: (bytes: Uint8Array) => void,
): Promise<void> {
  const directory = await settingOf(tool, node, "dir");
  const path = `${directory}/${await settingOf(tool, node, "dbfilename")}`;
  const elsewhere = new BackupFault(
    `${node.address} refuses SYNC while its primary is down, and its folder cannot be read from here. ` +
      "Run this command on its machine, as a user who may read its files. " +
      "Or send it SAVE and copy its RDB file, which atoll restore accepts",
  );
  if (directory === undefined || versionOf(directory) === undefined) throw elsewhere;
  const before = versionOf(path);
  tool.say("info", `Sending SAVE to ${node.address}, which refuses SYNC while its primary is down`);
  await ask(node, "SAVE");
  // A file that SAVE has not replaced belongs to another server with the same path.
  if (versionOf(path) === before) throw elsewhere;
  for (const chunk of openPart(path, node.slots).chunks()) consume(chunk);
}

function versionOf(path: string): string | undefined {
  const stats = attempt(() => statSync(pathBytes(path)));
  return stats && `${stats.ino} ${stats.mtimeMs}`;
}
