import { expect, test } from "bun:test";
import { bareNode, linkClient, wholeNode } from "../../../support/servers/bare-node.ts";

test("a write waits until the last pause has ended, whatever its purpose", () => {
  const node = wholeNode();
  const writer = linkClient(node);
  const operator = linkClient(node);
  node.pauses.begin("failover", "write", Number.MAX_SAFE_INTEGER);
  expect(writer.say("SET k v")).toBe("");
  expect(operator.say("CLIENT PAUSE 1000000 WRITE\r\nCLIENT UNPAUSE\r\nGET k")).toBe(
    "+OK\r\n+OK\r\n$-1\r\n",
  );
  expect(writer.say()).toBe("");
  node.pauses.end("failover");
  expect(writer.say()).toBe("+OK\r\n");
});

test("a pause that has ended does not lengthen the next one", () => {
  const { pauses, clock } = bareNode();
  const endMs = clock.steadyMs() + 1_000_000;
  for (const purpose of ["failover", "client"] as const) {
    pauses.begin(purpose, "write", Number.MAX_SAFE_INTEGER);
    pauses.end(purpose);
  }
  pauses.begin("client", "write", endMs);
  expect(pauses.nextEndMs).toBe(endMs);
});
