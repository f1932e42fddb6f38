import { expect, test } from "bun:test";
import { linkClient, wholeNode } from "../../support/servers/bare-node.ts";

test("the cron runs the parts in their order, and comes as early as the most urgent one asks", () => {
  const node = wholeNode();
  const order: string[] = [];
  const parts = ["replication", "persistence", "appendOnly", "shutdown"] as const;
  for (const name of parts) node[name].cron = () => void order.push(name);
  node.clients.waits.check = () => void order.push("waits");
  node.cron.tick();
  expect(order).toEqual(["replication", "persistence", "appendOnly", "waits", "shutdown"]);
  expect(node.cron.slackMs).toBeGreaterThan(0);
  node.appendOnly.rewriter.scheduled = true;
  expect(node.cron.slackMs).toBe(0);
});

test("persistence learns of FLUSHALL before the reply, but in the middle of EXEC only in a later turn", () => {
  const due: (() => void)[] = [];
  const node = wholeNode((action) => due.push(action));
  const { say } = linkClient(node);
  const repliesBefore: string[] = [];
  node.persistence.onFlushed = () => void repliesBefore.push(say());
  expect(say("FLUSHALL")).toBe("+OK\r\n");
  expect(repliesBefore).toEqual([""]);
  // A host command makes the node look at the events so far.
  say("MULTI\r\nFLUSHALL\r\nLASTSAVE\r\nEXEC");
  expect(repliesBefore).toHaveLength(1);
  for (const action of due) action();
  expect(repliesBefore).toHaveLength(2);
});
