/**
 * The early election in a site, after a box has reported that the process of its primary has ended. That primary would
 * lose nothing by a restart from its own files, so the election must lose nothing either.
 *
 * 1. A report names one run of the primary by its history tag, and the offset up to which that run has confirmed
 *    writes.
 * 2. A node believes the report only if the primary's last message had that tag, and the primary's link has closed. A
 *    restarted primary confirms writes only after a majority of the voters has heard it (`lease.ts`). So a late or
 *    repeated report finds no majority.
 * 3. The candidate must have that history up to that offset. The candidate and each voter check this. In the durable
 *    mode, the election compares the data by itself.
 * 4. The primary is not marked as failed. FAIL would also admit a replica that lacks writes, and it names no run. So if
 *    nobody is elected, the restart or the node timeout decides.
 * 5. A report counts only until the primary is suspected, which limits the number of attempts.
 * 6. If no replica has all writes, the primary gets `restartNodeTimeouts` to return before it is suspected. A slow or
 *    busy box can need more than one node timeout for a restart.
 */

import type { Death } from "../../base/redis/deaths.ts";
import { NodeFlag } from "../bus/message.ts";
import type { ClusterContext } from "../context.ts";
import { restartNodeTimeouts } from "../limits.ts";
import type { ClusterNode } from "../state.ts";

/** How far a replica has followed which history. */
interface Progress {
  readonly historyTag?: number | undefined;
  readonly offset: number;
}

/** The rules are methods of an object, so that the simulator can replace each one and show that it is necessary. */
export const deathRules = {
  /** Rule 2. */
  isAboutLastRun(death: Death, primary: ClusterNode): boolean {
    return death.historyTag === primary.historyTag && primary.inboundLink === null;
  },

  /** Rule 3. */
  hasAllWrites(death: Death, { historyTag, offset }: Progress): boolean {
    return historyTag === death.historyTag && offset >= death.offset;
  },
};

export function noteDeaths({ state }: ClusterContext, deaths: readonly Death[]): void {
  for (const death of deaths) {
    const node = state.find(death.nodeId);
    if (node !== null) node.death = death;
  }
}

export function believedDeath(primary: ClusterNode): Death | undefined {
  const { death } = primary;
  return death !== undefined && deathRules.isAboutLastRun(death, primary) ? death : undefined;
}

/** Returns true if the primary is known to be dead, and a replica with this progress may replace it at once. */
export function maySucceedEarly(
  context: ClusterContext,
  primary: ClusterNode,
  replica: Progress,
): boolean {
  const death = believedDeath(primary);
  if (death === undefined || primary.is(NodeFlag.pfail | NodeFlag.fail)) return false;
  return context.state.activeDurableCore !== null || deathRules.hasAllWrites(death, replica);
}

/**
 * Rule 6. A low `cluster-replica-validity-factor` turns it off: 0 prefers old data to an outage, and with 1 or 2 the
 * replicas' data could become too old for an election during the wait.
 */
export function awaitsRestart(context: ClusterContext, primary: ClusterNode): boolean {
  const { myself, facts, options, nowMs } = context;
  const death = believedDeath(primary);
  if (
    death === undefined ||
    context.state.activeDurableCore !== null ||
    options.replicaValidityFactor < restartNodeTimeouts
  )
    return false;
  if (primary.slotCount === 0 || primary.replicas.length === 0) return false;
  if (nowMs - primary.dataReceivedMs > restartNodeTimeouts * options.nodeTimeoutMs) return false;
  return primary.replicas.every(
    (replica) => (replica === myself ? facts.offset : replica.replicationOffset) < death.offset,
  );
}
