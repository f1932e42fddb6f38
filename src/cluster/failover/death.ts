/**
 * The early election in a site, after a box has reported that the process of its primary has ended. That primary would
 * lose nothing by a restart from its own files, so the election must lose nothing either.
 *
 * 1. A report names one run of the primary by its history tag, and the offset up to which that run has confirmed writes.
 * 2. A node believes the report only if the primary's last message had that tag, and the primary's link has closed. A
 *    restarted primary confirms writes only after a majority of the voters has heard it (`lease.ts`). So a late or
 *    repeated report finds no majority.
 * 3. The candidate must have that history up to that offset. The candidate and each voter check this. In the durable
 *    mode, the election compares the data by itself.
 * 4. The primary is not marked as failed. FAIL would also admit a replica that lacks writes, and it names no run. So if
 *    nobody is elected, for example because the voters run an earlier release, the restart or the node timeout decides.
 * 5. A report counts only until the node timeout has passed, which limits the number of attempts.
 */
import type { Death } from "../../base/redis/deaths.ts";
import { NodeFlag } from "../bus/message.ts";
import type { ClusterContext } from "../context.ts";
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

/** Returns true if the primary is known to be dead, and a replica with this progress may replace it at once. */
export function maySucceedEarly(
  { deaths, state }: ClusterContext,
  primary: ClusterNode,
  replica: Progress,
): boolean {
  const death = deaths.find(({ nodeId }) => nodeId === primary.id);
  if (death === undefined || primary.is(NodeFlag.pfail | NodeFlag.fail)) return false;
  if (!deathRules.isAboutLastRun(death, primary)) return false;
  const isDurable = state.durable !== null && state.durable.core.memberIds.length > 0;
  return isDurable || deathRules.hasAllWrites(death, replica);
}
