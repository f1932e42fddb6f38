/** What the boxes of a site want from its durable shard, above all for its member list. The keeper sends it to the nodes. */
export interface DurablePlan {
  /** One node of each box that votes. If this is undefined, the list's own rule for voters stays in force. */
  readonly voterIds?: readonly string[] | undefined;
  /** The number of members below which the shard stops confirming writes instead of dropping another one. */
  readonly membersMin: number;
  /** What `cluster-durable-reads auto` means: true if the primary may answer reads under a lease. */
  readonly hasLeaseReads?: boolean | undefined;
}
