/** Tells why a command that succeeded on the primary may have failed on a writable replica. */

/**
 * Errors about the value of a key or about a library. All others concern the command itself, such as a name or an option
 * of a later version, or the server.
 */
const dataErrors = [
  /^(WRONGTYPE|BUSYKEY|BUSYGROUP|NOGROUP|INVALIDOBJ) /,
  /^ERR (no such key|index out of range|string exceeds maximum allowed size)/,
  /^ERR (hash )?value is not (an integer|a valid float|a float)/,
  /^ERR (increment (or decrement )?would|resulting score is not a number)/,
  /^ERR The (ID specified in X\w+|entries_added specified in XSETID) is (equal or )?smaller/,
  /^ERR The (stream has exhausted|XGROUP subcommand requires the key to exist)/,
  /^ERR (Library|Function) .*(already exists|not found)/,
  // JSON. The limits of size and depth are not here: a primary of another kind may have higher ones.
  /^ERR (could not perform this operation on a key|new objects must be created at the root)/,
  /^ERR (Path does not exist|wrong static path|index out of bounds)/,
  /^ERR (result is not a number|numeric overflow)/,
  // Time series. Not the limits of labels and rules, for the same reason.
  /^ERR (WRONGTYPE |TSDB: (the key (does not exist|is not a TSDB key)|key already exists))/,
  /^ERR TSDB: (Timestamp is older|timestamp must be equal|Error at upsert|cannot increment)/,
  /^ERR TSDB: (the \w+ key already has a|compaction rule does not exist)/,
  // Bloom filters. Not a layer that is too large, for the same reason.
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
