/**
 * The SLOWLOG command, and Valkey 8.1's COMMANDLOG, which adds logs of large requests and large replies to the slow
 * log.
 */
import { error, integer, ok, type ReplyValue } from "../../base/redis/reply.ts";
import type { CommandLog } from "../stats/command-log.ts";
import { container, type Handler, type HostCall, subcommandSyntaxError } from "./host-call.ts";

export const slowlogHandler: Handler = container({
  get: (call) => {
    if (call.count > 3) return subcommandSyntaxError(call);
    const count = call.count === 2 ? 10 : call.integer(2);
    return isCount(count) ? call.node.diagnostics.slowlog.reply(count) : badCount;
  },
  len: (call) => integer(call.node.diagnostics.slowlog.length),
  reset: (call) => reset(call.node.diagnostics.slowlog),
});

export const commandLogHandler: Handler = container({
  get: (call) => {
    const count = call.integer(2);
    return isCount(count) ? withLog(call, (log) => log.reply(count)) : badCount;
  },
  len: (call) => withLog(call, (log) => integer(log.length)),
  reset: (call) => withLog(call, reset),
});

const badCount = error("ERR count should be greater than or equal to -1");

function isCount(count: number | undefined): count is number {
  return count !== undefined && count >= -1;
}

function reset(log: CommandLog): ReplyValue {
  log.reset();
  return ok;
}

/** Calls `action` with the log that the last argument names. */
function withLog(call: HostCall, action: (log: CommandLog) => ReplyValue): ReplyValue {
  switch (call.word(call.count - 1)) {
    case "slow":
      return action(call.node.diagnostics.slowlog);
    case "large-request":
      return action(call.node.diagnostics.largeRequests);
    case "large-reply":
      return action(call.node.diagnostics.largeReplies);
    default:
      return error("ERR type should be one of the following: slow, large-request, large-reply");
  }
}
