/**
 * Support for a command whose work is spread over several time slices, with other clients running in between. In each
 * slice the command is invoked again from the top, and continues from the state that it has saved.
 */
export class LongCommand {
  /** Set by a command that is not complete. */
  static unfinished: bool = false;
  /** The buffers of unfinished queries. No key is evicted for them. */
  static heldBytes: usize = 0;
  /** Set in addition by a query that cannot continue without the parts of other shards. */
  static needsParts: bool = false;
}
