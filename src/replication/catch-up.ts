/**
 * Decides how a primary resynchronizes a replica that has reported its earlier replication IDs (`REPLCONF lineage`).
 * Both have the same data up to the offset at which their histories diverge. The replica rolls back anything beyond
 * that offset, and then receives only what it is missing.
 *
 * In durable mode the rollback never removes a committed write: the leader has all committed writes, so they lie before
 * that offset. For the same reason, the replica keeps its durable position (see `src/cluster/durable/rules.ts`).
 */
import {
  commonOffset,
  type Descent,
  type Lineage,
  type StreamPoint,
} from "../base/redis/lineage.ts";

export type CatchUp =
  | { readonly kind: "continue"; readonly offset: number }
  | { readonly kind: "rewind"; readonly offset: number }
  | { readonly kind: "copy"; readonly reason: string };

/**
 * Chooses between a partial resync, a rollback and a full sync. `claim.offset` is the earliest offset that the replica
 * can roll back to. `canServe` tells whether we still have the stream from a given offset onward.
 */
export function planCatchUp(
  own: Lineage,
  asked: StreamPoint,
  claim: Descent,
  canServe: (offset: number) => boolean,
): CatchUp {
  const offset = commonOffset(own, { ...asked, ancestors: claim.ancestors });
  if (offset < 0)
    return { kind: "copy", reason: "its data belongs to an unrelated replication history" };
  if (!canServe(offset))
    return {
      kind: "copy",
      reason: `neither the backlog nor the append-only files reach back to offset ${offset}`,
    };
  if (offset === asked.offset) return { kind: "continue", offset };
  if (offset < claim.offset)
    return { kind: "copy", reason: `it cannot roll back its writes after offset ${offset}` };
  return { kind: "rewind", offset };
}
