/**
 * A command that takes several slices. It keeps its state, and runs again from its beginning in each slice; other clients
 * run in between.
 */
export class LongCommand {
  /** Set by a command that is not complete. */
  static unfinished: bool = false;
  /** The buffers of unfinished queries. No key is evicted for them. */
  static heldBytes: usize = 0;
  /** Set in addition by a query that cannot continue without the parts of other shards. */
  static needsParts: bool = false;
}
