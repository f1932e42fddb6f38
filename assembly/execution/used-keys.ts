/** Records the keys that a command has accessed for CLIENT TRACKING, and samples them for HOTKEYS. */
import { ClientFlag, KeyEvent } from "../abi";
import { ClientState } from "../base/client";
import { Arg, client, clientFlags, sampledPercent } from "../base/frame";
import { randomBelow } from "../base/random";
import { Command, CommandFlag } from "../command-ids";
import { CommandRow } from "../command-table";
import { writeEvent } from "../keyspace/notify";
import { trackKey } from "../keyspace/tracking";
import { Keys } from "./command-keys";

/** Longer keys are not sampled. This limits the memory of HOTKEYS. */
const SAMPLED_LENGTH_MAX: u32 = 16384;

/** Returns whether the current client may cache the reply of this command. */
export function isCached(row: CommandRow): bool {
  const flags = clientFlags & (ClientFlag.TracksReads | ClientFlag.Caching);
  return popcnt(flags) == 1 && (row.flags & CommandFlag.ReadOnly) != 0;
}

/** Remembers that the current client has read `Keys`. */
export function trackKeys(): void {
  const id = ClientState.at(client).id;
  for (let i = Keys.first; i > 0 && i <= Keys.last; i += Keys.step) {
    trackKey(id, Arg.ptr(i), Arg.length(i));
  }
}

/** Called after the engine has run a command. */
export function noteUsedKeys(row: CommandRow): void {
  // The cursor of CLUSTERSCAN is routed like a key, but is not a key.
  if (row.id == Command.ClusterScan) return;
  Keys.of(row);
  if (isCached(row)) trackKeys();
  if (sampledPercent == 0 || row.id == Command.Object || row.id == Command.Memory) return;
  if ((clientFlags & (ClientFlag.Primary | ClientFlag.Internal)) != 0) return;
  for (let i = Keys.first; i > 0 && i <= Keys.last; i += Keys.step) sample(i);
  if (Keys.extra > 0) sample(Keys.extra);
}

function sample(index: u32): void {
  if (randomBelow(100) >= sampledPercent || Arg.length(index) > SAMPLED_LENGTH_MAX) return;
  writeEvent(KeyEvent.Sampled, ClientState.at(client).database, Arg.ptr(index), Arg.length(index));
}
