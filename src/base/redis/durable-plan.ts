/** What the boxes of a site want the member list of its durable shard to become. The keeper sends it to the nodes. */
export interface DurablePlan {
  /** One node of each box that votes. If this is undefined, the list's own rule for voters stays in force. */
  readonly voterIds?: readonly string[] | undefined;
  /** The number of members below which the shard stops confirming writes instead of dropping another one. */
  readonly membersMin: number;
}
