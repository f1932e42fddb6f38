/** What a box tells `atoll reshape` about a change of the numbers of shards and replicas. */

export interface SiteSize {
  readonly shards: number;
  readonly replicas: number;
}

/** The plan in the reply to a "reshape" request. */
export interface ReshapePreview {
  /** The shards that have slots now, and the fewest replicas that one of them has. */
  readonly present: SiteSize;
  readonly target: SiteSize;
  /**
   * True if the site has this target already, so that the request changes nothing. It may still be on its way there.
   */
  readonly isUnchanged: boolean;
  /** True if an earlier change has not finished. */
  readonly isUnderWay: boolean;
  /** True if the request returns to the number of shards from before that unfinished change. */
  readonly isWayBack: boolean;
  /** True if the request names a number of shards, while the site so far has one shard for each box. */
  readonly replacesDefault: boolean;
  /** The size of the data, counted once. */
  readonly usedBytes: number;
  readonly capacityBeforeBytes: number;
  readonly capacityAfterBytes: number;
  /** An estimate of the data that goes to another shard or to a new replica. */
  readonly movedBytes: number;
}

/** An unfinished change, in the status of a box. The keeper's outlook names the present step or obstacle. */
export interface ReshapeProgress {
  readonly present: SiteSize;
  readonly target: SiteSize;
  readonly slotsLeft: number;
  /** True if a recovery has left the site with too few boxes for the target. Nothing moves until more have joined. */
  readonly isPostponed: boolean;
}
