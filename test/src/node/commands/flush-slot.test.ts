/** The slices of CLUSTER FLUSHSLOT. `cluster.mixed.test.ts` has the command in a cluster. */
import { expect, test } from "bun:test";
import { Command } from "../../../../assembly/command-ids.ts";
import { flushSlot } from "../../../../src/node/commands/flush-slot.ts";
import { addHandlers } from "../../../../src/node/commands/host-call.ts";
import { hashSlot } from "../../../support/clients/hash-slot.ts";
import { linkClient, wholeNode } from "../../../support/servers/bare-node.ts";

const slot = hashSlot("a");

/** Returns a node with 3000 keys in the slot, in two databases. Each deletion of keys uses up a slice. */
function filledNode() {
  const actions: (() => void)[] = [];
  const node = wholeNode((action) => actions.push(action));
  node.system.after = (delayMs, action) => void (delayMs < 100 && actions.push(action));
  addHandlers(node, [new Map([[Command.Cluster, flushSlot]])]);
  const flusher = linkClient(node).say;
  const other = linkClient(node).say;
  for (const database of [1, 0]) {
    const pairs = Array.from({ length: 1500 }, (_, index) => `{a}${index} 1`);
    other(`SELECT ${database}\r\nMSET b 1 ${pairs.join(" ")}`);
  }
  const { engine, clock } = node;
  let nowMs = clock.monotonicMs();
  clock.monotonicMs = () => nowMs;
  const deleteKeys = engine.slots.deleteKeys.bind(engine.slots);
  engine.slots.deleteKeys = (...given) => {
    nowMs += 3;
    return deleteKeys(...given);
  };
  const turns = (count: number): void => {
    for (let turn = 0; turn < count; turn++) for (const action of actions.splice(0)) action();
  };
  turns(5);
  return { flusher, other, turns, left: () => engine.slots.countKeys(slot) };
}

test("between slices reads run, writes wait, and CLIENT PAUSE stops the deletion", () => {
  const { flusher, other, turns, left } = filledNode();
  expect(flusher(`CLUSTER FLUSHSLOT ${slot}`)).toBe("");
  expect(other("GET b\r\nCLIENT PAUSE 100000 WRITE")).toBe("$1\r\n1\r\n+OK\r\n");
  const before = left();
  turns(50);
  expect([before > 0, before < 3000, left()]).toEqual([true, true, before]);
  expect(other("CLIENT UNPAUSE\r\nSET {a}0 new")).toBe("+OK\r\n");
  turns(200);
  expect([flusher(), other(), left()]).toEqual(["+OK\r\n", "+OK\r\n", 1]);
  expect(other("MGET b {a}0")).toBe("*2\r\n$1\r\n1\r\n$3\r\nnew\r\n");
});

test("in a transaction all keys are deleted at once", () => {
  const { flusher, left } = filledNode();
  expect(flusher(`MULTI\r\nCLUSTER FLUSHSLOT ${slot}\r\nDBSIZE\r\nEXEC`)).toEndWith(
    "*2\r\n+OK\r\n:1\r\n",
  );
  expect(left()).toBe(0);
});
