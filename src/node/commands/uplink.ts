/** UPLINK, which only Atoll has. The node keeps the last report in memory, and only shows it. */
import { keeperTextBytesMax } from "../../base/limits.ts";
import { error, ok } from "../../base/reply.ts";
import { readUplink, uplinkStates } from "../../resp/uplink-info.ts";
import { container, type Handler, syntaxError } from "./host-call.ts";

export const uplinkHandler: Handler = container({
  report: (call) => {
    if (call.count % 2 !== 0) return syntaxError;
    const standing = readUplink((name) => {
      for (let at = 2; at < call.count; at += 2)
        if (call.word(at) === name) return call.text(at + 1).slice(0, keeperTextBytesMax);
      return undefined;
    });
    if (standing === undefined) return error(`ERR state must be one of ${uplinkStates.join(", ")}`);
    const { history, clock, replication } = call.node;
    history.uplink = { standing, toldMs: clock.steadyMs(), wasReplica: replication.isReplica };
    return ok;
  },
  forget: ({ node }) => {
    node.history.uplink = undefined;
    return ok;
  },
});
