/**
 * `import-mode` of Valkey 8.1: a tool copies the writes of another primary to this one. That primary decides when its
 * keys expire and are evicted, so this node deletes none of its own accord. The tool's connection (CLIENT
 * IMPORT-SOURCE) sees expired keys, as the link to a primary does. Other clients do not.
 */
import { ClientFlag } from "../abi";
import { clientFlags, isReplica, Settings } from "../base/frame";
import { Setting } from "../settings";
import { RestoreSession } from "./restore-session";

export function isImportMode(): bool {
  return Settings.isOn(Setting.ImportMode);
}

export function isImportSource(): bool {
  return (clientFlags & ClientFlag.ImportSource) != 0 && isImportMode();
}

/** Returns whether the command repeats a write that another server, or this one before a restart, has accepted. */
export function isReplayed(): bool {
  return (clientFlags & (ClientFlag.Primary | ClientFlag.Internal)) != 0;
}

/** Returns whether the command brings back an earlier state, in a replay or from a backup. */
export function isRecreating(): bool {
  return isReplayed() || RestoreSession.isCurrent;
}

/**
 * Returns whether the command comes from the replication stream, which this node's journal must repeat byte for byte.
 */
export function isFromPrimary(): bool {
  return (clientFlags & (ClientFlag.Primary | ClientFlag.Internal)) == ClientFlag.Primary;
}

/**
 * Returns whether an expiry time in the past is stored instead of deleting the key. A later command in the replication
 * stream, the file or the import may still extend that time.
 */
export function keepsPastTimes(): bool {
  return isReplica || (clientFlags & ClientFlag.Internal) != 0 || isImportSource();
}
