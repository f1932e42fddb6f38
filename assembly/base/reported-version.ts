/**
 * Lets commands whose behaviour differs between Redis versions follow the version that this node reports to clients.
 * The host's counterpart is `src/config/reported-version.ts`.
 */
import { ClientFlag } from "../abi";
import { Redis, Setting } from "../settings";
import { clientFlags, Settings } from "./frame";

export function reportsAtLeast(version: Redis): bool {
  return Settings.value(Setting.ReportedVersion) >= <f64>version;
}

/**
 * Returns whether a write is refused that Redis refuses from this version on. Never for our primary and for files: the
 * node that wrote them has accepted it.
 */
export function refusesSince(version: Redis): bool {
  return reportsAtLeast(version) && (clientFlags & (ClientFlag.Primary | ClientFlag.Internal)) == 0;
}
