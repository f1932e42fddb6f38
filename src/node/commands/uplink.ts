/**
 * The Atoll-specific UPLINK command, with which uplinks report their status. The node keeps the latest report of each
 * uplink in memory, for display only.
 */
import { keeperTextBytesMax } from "../../base/limits.ts";
import { error, integer, ok } from "../../base/redis/reply.ts";
import { uplinkStates } from "../../health/uplink.ts";
import { readUplink } from "../../resp/uplink-info.ts";
import { container, type Handler, syntaxError } from "./host-call.ts";

const uplinksMax = 8;

export const uplinkHandler: Handler = container({
  report: (call) => {
    if (call.count % 2 !== 0) return syntaxError;
    const textOf = (name: string): string | undefined => {
      // Causes that are cut short could not be decoded. Their decoder has a limit of its own.
      const bytesMax = name === "causes" ? Infinity : keeperTextBytesMax;
      for (let at = 2; at < call.count; at += 2)
        if (call.word(at) === name) return call.text(at + 1).slice(0, bytesMax);
      return undefined;
    };
    const status = readUplink(textOf);
    if (status === undefined) return error(`ERR state must be one of ${uplinkStates.join(", ")}`);
    const { history, clock, replication } = call.node;
    const { uplinks } = history;
    const name = textOf("name") ?? "";
    uplinks.delete(name);
    uplinks.set(name, { status, toldMs: clock.steadyMs(), wasReplica: replication.isReplica });
    if (uplinks.size > uplinksMax) uplinks.delete(uplinks.keys().next().value!);
    return ok;
  },
  time: ({ node }) => integer(node.clock.nowMs()),
  forget: ({ node }) => {
    node.history.uplinks.clear();
    return ok;
  },
});
