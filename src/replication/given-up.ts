/** Decides whether a full synchronization gives up writes. A node of a site then sets its files aside. */
import { commonOffset, type Lineage } from "../base/redis/lineage.ts";

/**
 * Returns false only if the incoming data provably contains all of this node's writes. `own.offset` is the end of its
 * last write, because later pings do not matter. A lineage is undefined if it is unknown, or if the data is not exactly
 * the result of its stream.
 */
export function givesUpWrites(own: Lineage | undefined, incoming: Lineage | undefined): boolean {
  return own === undefined || incoming === undefined || commonOffset(own, incoming) < own.offset;
}
