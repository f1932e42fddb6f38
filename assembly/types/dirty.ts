/** Counts changes of the data, which Redis calls `dirty`. */
import { ClientFlag, Stat } from "../abi";
import { clientFlags, isReplica } from "../base/frame";
import { Stats } from "../base/stats";

/** Returns true on a replica, unless the current command comes from its primary or from its own file. */
export function isClientOfReplica(): bool {
  return isReplica && (clientFlags & ClientFlag.Primary) == 0;
}

/** Only commands get here. Expiry and eviction are no writes of a client. */
function noteReplicaChange(count: u32): void {
  if (count != 0 && isClientOfReplica()) Stats.set(Stat.ClientWroteToReplica, 1);
}

export class DirtyCount {
  @inline static increment(): void {
    DirtyCount.add(1);
  }
  @inline static add(count: u32): void {
    Stats.add(Stat.Dirty, count);
    if (isReplica) noteReplicaChange(count);
  }
}
