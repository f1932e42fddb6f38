/** The Atoll-specific HISTORY command, which returns a node's recorded metrics and events. */
import { latin1 } from "../../base/bytes/bytes.ts";
import { bulk, error, type ReplyValue } from "../../base/redis/reply.ts";
import type { Curves, EventList } from "../../resp/history.ts";
import { container, type Handler, type HostCall } from "./host-call.ts";

export const historyHandler: Handler = container({
  hour: (call) => refusal(call, "info") ?? packed(call.node.history.recorder.curves("hour")),
  day: (call) => refusal(call, "info") ?? packed(call.node.history.recorder.curves("day")),
  events: (call) =>
    refusal(call, "info") ??
    (call.node.cluster && refusal(call, "cluster", "nodes")) ??
    packed(call.node.history.events.list()),
});

/** Rules such as `+@all -info` were written before this command existed. It must not show what they hide. */
function refusal(call: HostCall, ...words: string[]): ReplyValue | undefined {
  const { access, commands, clients } = call.node;
  const { client } = call;
  const argv = words.map((word) => latin1(word));
  const row = commands.lookupLine(argv);
  // A command that was renamed away is hidden from everybody.
  const refused =
    row === undefined
      ? ({ reason: "command", object: words.join("|") } as const)
      : access.dryRun(client.user, row, argv, call.database);
  if (refused === undefined) return undefined;
  access.addToLog({
    ...refused,
    context: call.insideExec ? "multi" : "toplevel",
    username: client.user ?? "",
    clientInfo: clients.describe(client),
  });
  return error(`NOPERM '${call.row.fullName}' also needs the right to run '${words.join("|")}'`);
}

function packed(value: Curves | EventList): ReplyValue {
  // Few servers are ever asked, and a static import would delay every start.
  const { encode }: typeof import("@msgpack/msgpack") = require("@msgpack/msgpack");
  return bulk(encode(value, { forceFloat32: true }));
}
