/** The subcommands of SENTINEL. */
import { array, bulk, bulks, error, integer, nullArray } from "../../base/reply.ts";
import type { Context } from "../context.ts";
import { voteFor } from "../failover/election.ts";
import type { Group } from "../state.ts";

/** Adds one `answer` to the effects. Returns the group that may have something to do now. */
export function runCommand(context: Context, words: readonly string[]): Group | undefined {
  const [name = "", first = "", port = "", epoch = "", candidate = "*"] = words;
  const { groups } = context.state;
  if (name.toLowerCase() === "get-master-addr-by-name") {
    const address = groups.get(first)?.primary.address;
    const reply = address ? bulks([context.hostOf(address), String(address.port)]) : nullArray;
    context.add({ type: "answer", reply });
  } else if (name.toLowerCase() === "is-master-down-by-addr") {
    const address = { host: first, port: Number(port) };
    const group = [...groups.values()].find(({ primary }) =>
      context.isSame(primary.address, address),
    );
    const down = integer(
      Number(!context.isTilted && group !== undefined && group.primary.downSinceMs !== 0),
    );
    const vote =
      group && candidate !== "*" ? voteFor(context, group, candidate, Number(epoch)) : undefined;
    const reply = array([down, bulk(vote?.leader ?? "*"), integer(vote?.epoch ?? 0)]);
    context.add({ type: "answer", reply, ifUnsaved: array([down, bulk("*"), integer(0)]) });
  } else context.add({ type: "answer", reply: error("ERR unknown subcommand") });
  return undefined;
}
