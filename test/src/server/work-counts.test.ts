import { expect, test } from "bun:test";
import { workCounts } from "../../../src/server/work-counts.ts";
import { linkClient, wholeNode } from "../../support/servers/bare-node.ts";

test("each command of the engine or the host is a kind of work, and so are connections", () => {
  const node = wholeNode();
  const { say } = linkClient(node);
  for (const line of ["GET a", "ROLE", "ROLE", ...Array(300).fill("PUBLISH a b")]) say(line);
  node.diagnostics.stats.connectionsReceived = 4;
  expect(new Set(workCounts(node, { http: 5 }).values())).toEqual(new Set([1, 2, 300, 4, 5]));
});
