/**
 * Classifies errors from commands in the replication stream. `Upstream` uses this to tell whether a writable replica's
 * own writes can explain why a command failed there after succeeding on the primary.
 */

/**
 * Errors that depend on the value of a key or on a function library. All other errors concern the server or the command
 * itself, for example a command name or option from a newer version.
 */
const dataErrors = [
  /^(WRONGTYPE|BUSYKEY|BUSYGROUP|NOGROUP|INVALIDOBJ) /,
  /^ERR (no such key|index out of range|string exceeds maximum allowed size)/,
  /^ERR (hash )?value is not (an integer|a valid float|a float)/,
  /^ERR (increment (or decrement )?would|resulting score is not a number)/,
  /^ERR The (ID specified in X\w+|entries_added specified in XSETID) is (equal or )?smaller/,
  /^ERR The (stream has exhausted|XGROUP subcommand requires the key to exist)/,
  /^ERR (Library|Function) .*(already exists|not found)/,
  // JSON errors. Size and depth limit errors are excluded, because a primary that runs other software may simply have
  // higher limits.
  /^ERR (could not perform this operation on a key|new objects must be created at the root)/,
  /^ERR (Path does not exist|wrong static path|index out of bounds)/,
  /^ERR (result is not a number|numeric overflow)/,
  // Time series errors. Errors about label and rule limits are excluded, because the primary may have higher limits.
  /^ERR (WRONGTYPE |TSDB: (the key (does not exist|is not a TSDB key)|key already exists))/,
  /^ERR TSDB: (Timestamp is older|timestamp must be equal|Error at upsert|cannot increment)/,
  /^ERR TSDB: (the \w+ key already has a|compaction rule does not exist)/,
  // Bloom filter errors. The error for an oversized layer is excluded, because the primary may have a higher limit.
  /^ERR (item exists|not found)/,
];

/** Returns true if writes of the replica's own clients can cause this error. */
export function isDataError(text: string): boolean {
  return dataErrors.some((pattern) => pattern.test(text));
}

/** Returns an error without the keys and arguments that it quotes. */
export function withoutData(text: string): string {
  const unknown = /^ERR unknown (sub)?command '[^']*'/.exec(text);
  return unknown?.[0] ?? text.replace(/ '.*/s, " ...");
}
