/** Parses integers among the arguments of the current command. */
import { Arg, argc } from "../base/frame";
import { parsedInt64, parseInt64 } from "./number";
import { replyError, replyNotInteger, replySyntaxError } from "./reply";

/** Each function returns false after an error reply. Otherwise `parsedInt64` returns the integer. */
export class ParseArg {
  @inline static integer(index: u32): bool {
    if (parseInt64(Arg.ptr(index), <i32>Arg.length(index))) return true;
    replyNotInteger();
    return false;
  }

  static integerOr(index: u32, error: string): bool {
    return ParseArg.atLeast(index, i64.MIN_VALUE, error);
  }

  @inline static atLeast(index: u32, least: i64, error: string): bool {
    if (parseInt64(Arg.ptr(index), <i32>Arg.length(index)) && parsedInt64() >= least) return true;
    replyError(error);
    return false;
  }
}

/**
 * As `ParseArg.integer`, for the count of HRANDFIELD and the like. The word `option` may follow, which doubles the
 * reply.
 */
export function parseRandomCount(option: string): bool {
  if (!ParseArg.integer(2)) return false;
  const count = parsedInt64();
  if (count == i64.MIN_VALUE) {
    replyError(
      "ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807",
    );
  } else if (argc > 4 || (argc == 4 && !Arg.is(3, option))) replySyntaxError();
  else if (argc == 4 && abs(count) > i64.MAX_VALUE / 2) replyError("ERR value is out of range");
  else return true;
  return false;
}
