/** What a box reports about a primary whose process has ended. `src/cluster/failover/death.ts` has the rules. */

/** The point of a primary's replication stream up to which clients may have received replies. */
export interface ConfirmedPoint {
  /** See `historyTagOf`. */
  readonly historyTag: number;
  readonly offset: number;
}

export interface Death extends ConfirmedPoint {
  readonly nodeId: string;
}

/**
 * Shortens a replication ID to 32 bits, which are never all zero. A primary takes a new random ID when it starts and
 * when it is promoted, so the tag also tells its runs apart.
 */
export function historyTagOf(replicationId: string): number {
  return Number.parseInt(replicationId.slice(0, 8), 16) || 1;
}

export function textOfDeaths(deaths: readonly Death[]): string {
  return deaths.map(({ nodeId, historyTag, offset }) => `${nodeId}:${historyTag}:${offset}`).join();
}

export function readDeaths(text: string): Death[] {
  return [...text.matchAll(/(\w{40}):(\d+):(\d+)/g)].map(([, nodeId = "", tag, offset]) => ({
    nodeId,
    historyTag: Number(tag),
    offset: Number(offset),
  }));
}
