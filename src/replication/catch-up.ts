/**
 * What a primary does with a replica that tells its lineage (`REPLCONF lineage`). Both have the same data up to the offset
 * at which their histories part. The replica cuts off what it has beyond that, and then gets only what it lacks.
 *
 * In the durable mode the cut removes no confirmed write: the leader has all of them, so they lie before that offset.
 * That is also why the replica keeps its position (`src/cluster/durable/rules.ts`).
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

/** `claim.offset` is how far back the replica can cut. `canServe` says whether we have the stream from an offset on. */
export function planCatchUp(
  own: Lineage,
  asked: StreamPoint,
  claim: Descent,
  canServe: (offset: number) => boolean,
): CatchUp {
  const offset = commonOffset(own, { ...asked, ancestors: claim.ancestors });
  if (offset < 0) return { kind: "copy", reason: "its data is of another history" };
  if (!canServe(offset))
    return { kind: "copy", reason: `neither memory nor files have the stream from ${offset} on` };
  if (offset === asked.offset) return { kind: "continue", offset };
  if (offset < claim.offset)
    return { kind: "copy", reason: `it cannot take back its writes after ${offset}` };
  return { kind: "rewind", offset };
}
