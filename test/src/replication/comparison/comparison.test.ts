/** Cores of a shard exchange their real messages. The data of a node is one letter. */
import { expect, test } from "bun:test";
import { Prng } from "../../../../src/base/prng.ts";
import { ComparisonCore } from "../../../../src/replication/comparison/core.ts";
import { SUMS_BYTES } from "../../../../src/replication/comparison/digest.ts";
import {
  answerCommand,
  parseAnswer,
  parseStreamMessage,
  streamCommand,
} from "../../../../src/replication/comparison/messages.ts";

const MINUTE = 60_000;
const DAY = 1440 * MINUTE;

function shardOf(letters: string) {
  const shard = {
    nowMs: DAY,
    primary: 0,
    maySend: true,
    orders: 0,
    reports: 0,
    copies: [],
    sent: [],
  };
  const linked = () => nodes.filter((node) => node.isLinked && node !== nodes[shard.primary]);
  const nodes = [...letters].map((data, index) => {
    const node = { id: `n${index}`, clientId: index, data, isOn: true, isLinked: true };
    const facts = {
      nodeId: () => node.id,
      isOn: () => node.isOn,
      memberIds: () => nodes.filter(({ hasLeft }) => !hasLeft).map(({ id }) => id),
      partners: () => (index === shard.primary ? linked().map(({ clientId }) => clientId) : []),
      maySend: () => shard.maySend,
      slots: () => "\xff".repeat(2048),
      keyCount: () => 1,
      wallMs: () => shard.nowMs,
      record: () => node.record ?? {},
    };
    node.restart = () => {
      node.core = new ComparisonCore(facts, new Prng(index));
    };
    node.restart();
    return node;
  });
  const actions = {
    stream(_, { message }) {
      if (message.kind === "order") shard.orders++;
      shard.sent.push(message);
      for (const replica of linked())
        handle(replica, parseStreamMessage(streamCommand(message)[4]));
    },
    digest(node, { order: { roundId } }) {
      const digest = { sums: node.data.repeat(SUMS_BYTES), listing: "", functions: "f" };
      if (!node.hangs)
        handle(node, { kind: "digested", roundId, digest: node.isBusy ? "busy" : digest });
    },
    answer({ clientId }, effect) {
      const answer = parseAnswer(answerCommand(effect.answer)[4]);
      handle(nodes[shard.primary], { kind: "answer", clientId, answer });
    },
    report: () => shard.reports++,
    save(node, { record }) {
      node.record = record;
    },
    keepFiles(node) {
      node.keptData = node.data;
    },
    copy(node) {
      shard.copies.push(node.id);
      handle(node, { kind: "replaced" });
      if (!node.isFaulty) node.data = nodes[shard.primary].data;
    },
  };
  function handle(node, event) {
    for (const effect of node.core.handle(event, shard.nowMs)) actions[effect.kind](node, effect);
  }
  function run(durationMs, beforeTick?) {
    for (const endMs = shard.nowMs + durationMs; shard.nowMs < endMs; shard.nowMs += 10_000) {
      beforeTick?.();
      for (const node of nodes) handle(node, { kind: "tick" });
    }
  }
  return Object.assign(shard, { nodes, run, handle, core: nodes[0].core });
}

test("equal copies are compared soon after the start, once a day, and soon after a return, without a line in the log", () => {
  const shard = shardOf("aaa");
  shard.run(2 * MINUTE);
  expect(shard.core.last.versions).toEqual([["n0", "n1", "n2"]]);
  shard.run(3.5 * DAY);
  expect(shard.orders).toBe(4);
  shard.nodes[1].clientId = 9;
  shard.run(2 * MINUTE);
  expect(shard).toMatchObject({ orders: 5, reports: 0, copies: [] });
});

test.each([
  ["aab", "aaa"],
  ["aabc", "aaaa"],
  ["aaabb", "aaaaa"],
  ["ab", "ab"],
  ["abb", "abb"],
  ["abc", "abc"],
  ["aabb", "aabb"],
  ["aabbb", "aabbb"],
])("the versions %s become %s", (before, after) => {
  const shard = shardOf(before);
  shard.run(20 * MINUTE);
  expect(shard.nodes.map(({ data }) => data).join("")).toBe(after);
  for (const { core } of shard.nodes)
    expect(core.differingIds.length).toBe(after.replaceAll("a", "").length);
});

test("a replica that differs again gets one copy a day, also if all nodes keep restarting", () => {
  const shard = shardOf("aab");
  shard.nodes[2].isFaulty = true;
  for (let hour = 0; hour < 60; hour++) {
    for (const node of shard.nodes) node.restart();
    shard.run(60 * MINUTE);
  }
  expect(shard.copies).toEqual(["n2", "n2", "n2"]);
  expect(shard.nodes.map(({ core }) => core.isOutvoted)).toEqual([false, false, true]);
  shard.nodes[2].isOn = false;
  expect(shard.nodes[2].core.isOutvoted).toBe(false);
});

test.each([
  ["a failover", (shard) => Object.assign(shard, { primary: 1 })],
  ["a full copy", (shard) => Object.assign(shard.nodes[1], { data: "a" })],
])("%s does not settle a dispute, even after a restart of all nodes", (_, change) => {
  const shard = shardOf("abb");
  shard.run(2 * MINUTE);
  change(shard);
  for (const node of shard.nodes) node.restart();
  expect(shard.nodes[shard.primary].core.differingIds).not.toEqual([]);
  shard.run(2 * DAY);
  expect(shard.copies).toEqual([]);
  for (const node of shard.nodes) node.data = "b";
  shard.run(120 * MINUTE);
  shard.nodes[2].data = "c";
  shard.run(2 * DAY);
  expect(shard.copies).toEqual(["n2"]);
});

test("a second full copy leaves the kept files of a disputed version alone", () => {
  const shard = shardOf("ab");
  const [, replica] = shard.nodes;
  shard.run(2 * MINUTE);
  shard.handle(replica, { kind: "replaced" });
  replica.data = "a";
  shard.handle(replica, { kind: "replaced" });
  expect(replica.keptData).toBe("b");
});

test("a dispute lasts while the former primary is away", () => {
  const shard = shardOf("abb");
  shard.run(2 * MINUTE);
  shard.nodes[0].isLinked = false;
  shard.primary = 1;
  shard.run(5 * MINUTE);
  expect(shard.nodes[1].core.differingIds).toEqual(["n0"]);
});

test("a replica that was away decides between the other two", () => {
  const shard = shardOf("aab");
  shard.nodes[1].isLinked = false;
  shard.run(2 * MINUTE);
  shard.nodes[1].isLinked = true;
  shard.run(5 * MINUTE);
  expect(shard.copies).toEqual(["n2"]);
});

test("a link that keeps breaking causes about one comparison an hour", () => {
  const shard = shardOf("aa");
  shard.run(DAY, () => shard.nodes[1].clientId++);
  expect(shard.orders).toBeWithin(24, 32);
});

test("a difference that the second round does not find is not reported", () => {
  const shard = shardOf("aab");
  shard.run(2 * MINUTE, () => {
    if (shard.orders === 1) shard.nodes[2].data = "a";
  });
  expect(shard).toMatchObject({ orders: 2, reports: 0, copies: [] });
});

test("a difference outlasts a failover and the absence of the node, until the node leaves the shard", () => {
  const shard = shardOf("aab");
  shard.nodes[2].isFaulty = true;
  shard.run(2 * MINUTE);
  shard.nodes[2].isLinked = false;
  shard.primary = 1;
  shard.run(2 * MINUTE);
  const { core } = shard.nodes[1];
  expect(core.last.versions).toEqual([["n1", "n0"]]);
  expect(core.differingIds).toEqual(["n2"]);
  shard.nodes[2].hasLeft = true;
  expect(core.differingIds).toEqual([]);
});

test.each(["isBusy", "hangs"])(
  "while a node %s there is no result, and after two days that is a risk",
  (trouble) => {
    const shard = shardOf("aaab");
    shard.nodes[1][trouble] = true;
    shard.run(DAY);
    expect(shard.core.isOverdue(shard.nowMs)).toBe(false);
    shard.run(1.1 * DAY);
    expect([shard.core.last, shard.core.isOverdue(shard.nowMs)]).toEqual([undefined, true]);
    shard.nodes[1][trouble] = false;
    shard.run(120 * MINUTE);
    expect([shard.copies, shard.core.isOverdue(shard.nowMs)]).toEqual([["n3"], false]);
  },
);

test("the directive takes a replica out, and ends the comparisons and the alarm of a primary", () => {
  const shard = shardOf("abc");
  shard.nodes[2].isOn = false;
  shard.run(2 * MINUTE);
  expect(shard.core.last.versions).toEqual([["n0"], ["n1"]]);
  shard.nodes[0].isOn = false;
  shard.run(2 * DAY);
  expect([shard.orders, shard.core.differingIds]).toEqual([2, []]);
});

test("a request waits while the stream must not grow", () => {
  const shard = shardOf("aa");
  shard.maySend = false;
  shard.handle(shard.nodes[0], { kind: "request" });
  shard.run(20_000);
  expect([shard.orders, shard.core.isRunning]).toEqual([0, true]);
  shard.maySend = true;
  shard.run(20_000);
  expect([shard.orders, shard.core.isRunning]).toEqual([1, false]);
});

test("a clone of the primary outvotes nobody", () => {
  const shard = shardOf("aab");
  shard.nodes[1].id = "n0";
  shard.run(2 * MINUTE);
  expect(shard.core.last.versions).toEqual([["n0"], ["n2"]]);
});

test("a restarted replica that meets an old result takes no copy", () => {
  const shard = shardOf("aab");
  shard.run(2 * MINUTE);
  const result = shard.sent.find(({ repairedId }) => repairedId === "n2");
  shard.nodes[2].restart();
  shard.handle(shard.nodes[2], result);
  expect(shard.copies).toEqual(["n2"]);
});

test("malformed messages are ignored", () => {
  for (const text of ["", "order a 1  short", "result a 1  a\r\nb", "a b 1 f short"])
    expect([parseStreamMessage(text), parseAnswer(text)]).toEqual([undefined, undefined]);
});
