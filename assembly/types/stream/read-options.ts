/**
 * Parses the options of XREAD and XREADGROUP into module variables, which stay valid until the next parse. Behaviour:
 * Redis 7.0 t_stream.c, and 8.8 for CLAIM.
 */
import { Arg, argc, commandId } from "../../base/frame";
import { Command } from "../../command-ids";
import { parseMillisecondsTimeout } from "../../keyspace/blocking";
import { ParseArg } from "../../protocol/arguments";
import { parsedInt64 } from "../../protocol/number";
import { replySyntaxError } from "../../protocol/reply";
import { refuse } from "./ids";
import { parsedCount } from "./lookup";

export let ofGroup: bool = false;
export let limit: i64 = 0;
export let timeoutMs: f64 = -1;
export let groupArgument: u32 = 0;
export let noAck: bool = false;
export let firstKey: u32 = 0;
export let keyCount: u32 = 0;
/** The argument of CLAIM; -1: not given. */
export let claimIdleMs: i64 = -1;

/** Parses the options and finds the keys. Returns false after an error reply. */
export function parseReadOptions(): bool {
  ofGroup = commandId == <u32>Command.XReadGroup;
  limit = 0;
  timeoutMs = -1;
  groupArgument = 0;
  noAck = false;
  claimIdleMs = -1;
  firstKey = 0;
  for (let i: u32 = 1; i < argc && firstKey == 0; i++) {
    const more = argc - i - 1;
    if (more >= 1 && Arg.is(i, "block")) {
      timeoutMs = parseMillisecondsTimeout(++i);
      if (timeoutMs < 0) return false;
    } else if (more >= 1 && Arg.is(i, "count")) {
      if (!ParseArg.integer(++i)) return false;
      limit = parsedCount();
    } else if (more >= 1 && Arg.is(i, "claim")) {
      if (!parseClaim(++i)) return false;
    } else if (more >= 1 && Arg.is(i, "streams")) {
      firstKey = i + 1;
      if ((more & 1) != 0) return unbalanced();
      keyCount = more >> 1;
    } else if (more >= 2 && Arg.is(i, "group")) {
      if (!ofGroup) {
        return refuse(
          "ERR The GROUP option is only supported by XREADGROUP. You called XREAD instead.",
        );
      }
      groupArgument = i + 1;
      i += 2;
    } else if (Arg.is(i, "noack")) {
      if (!ofGroup) {
        return refuse(
          "ERR The NOACK option is only supported by XREADGROUP. You called XREAD instead.",
        );
      }
      noAck = true;
    } else {
      replySyntaxError();
      return false;
    }
  }
  if (firstKey == 0) {
    replySyntaxError();
    return false;
  }
  return !ofGroup || groupArgument != 0 || refuse("ERR Missing GROUP option for XREADGROUP");
}

function parseClaim(index: u32): bool {
  if (!ofGroup) {
    return refuse(
      "ERR The CLAIM option is only supported by XREADGROUP. You called XREAD instead.",
    );
  }
  if (!ParseArg.integerOr(index, "ERR min-idle-time is not an integer or out of range"))
    return false;
  claimIdleMs = parsedInt64();
  return claimIdleMs >= 0 || refuse("ERR min-idle-time must be a positive integer");
}

function unbalanced(): bool {
  return refuse(
    "ERR Unbalanced XREAD list of streams: for each stream key an ID or '$' must be specified.",
  );
}
