import { expect, test } from "bun:test";
import { linesOf } from "../../../../src/node/info/fields.ts";
import { statistics } from "../../../../src/node/info/statistics.ts";
import { linkClient, wholeNode } from "../../../support/servers/bare-node.ts";

test("the totals of bytes include those of replication, until CONFIG RESETSTAT", () => {
  const node = wholeNode();
  const { say } = linkClient(node);
  Object.assign(node.diagnostics.stats, {
    netInputBytes: 1,
    netOutputBytes: 2,
    replicationInputBytes: 30,
    replicationOutputBytes: 40,
  });
  const totals = (): string[] =>
    linesOf(statistics(node)).filter((line) => line.startsWith("total_net_"));
  expect(totals()).toEqual([
    "total_net_input_bytes:31",
    "total_net_output_bytes:42",
    "total_net_repl_input_bytes:30",
    "total_net_repl_output_bytes:40",
  ]);
  say("CONFIG RESETSTAT");
  expect(totals().slice(2)).toEqual([
    "total_net_repl_input_bytes:0",
    "total_net_repl_output_bytes:0",
  ]);
});
