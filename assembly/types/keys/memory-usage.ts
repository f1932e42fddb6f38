/** MEMORY USAGE. The other subcommands of MEMORY run in the host. */
import { Arg, argc, slot } from "../../base/frame";
import { usableSize } from "../../base/memory";
import { find } from "../../keyspace/database";
import { valueBytes } from "../../keyspace/entry";
import { currentDatabase } from "../../keyspace/keyspace";
import { ParseArg } from "../../protocol/arguments";
import { parsedInt64 } from "../../protocol/number";
import { replyInt, replyNull, replySyntaxError } from "../../protocol/reply";

/** Bytes of the key's position in its slot table: a 4-byte pointer and a tag. */
const PLACE_BYTES: i64 = 5;
const SAMPLES_DEFAULT: i64 = 5;

/**
 * The size of a large value is estimated from some of its elements (SAMPLES 0: all). The key's access clock does not
 * change, and an expired key counts as existing until it is deleted.
 */
export function memoryUsage(): void {
  let samples = SAMPLES_DEFAULT;
  for (let at: u32 = 3; at < argc; at += 2) {
    if (!Arg.is(at, "samples") || at + 1 == argc) return replySyntaxError();
    if (!ParseArg.integer(at + 1)) return;
    samples = min<i64>(parsedInt64(), u32.MAX_VALUE);
    if (samples < 0) return replySyntaxError();
  }
  const e = find(currentDatabase(), slot, Arg.ptr(2), Arg.length(2));
  if (e == 0) replyNull();
  else replyInt(<i64>(usableSize(e) + valueBytes(e, <u32>samples)) + PLACE_BYTES);
}
