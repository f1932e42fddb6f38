import { expect, test } from "bun:test";
import { ownNodeOf } from "../../../src/box/node-link.ts";
import { type NodeStep, takeStep } from "../../../src/box/steps.ts";
import type { OwnNode } from "../../../src/keeper/report.ts";
import type { Reply } from "../../../src/resp/reply.ts";

const list = (items: Reply[]): Reply => ({ type: "array", text: "", items });
const job = (name: string, state: string, message = ""): Reply =>
  list(
    Object.entries({ name, state, message })
      .flat()
      .map((text) => ({ type: "string", text, items: [] })),
  );

function node(role: string, slots = "", more: Partial<OwnNode> = {}): OwnNode {
  const line = `a :1@2 myself,${role} 0 0 1 connected ${slots}\nb :3@4 master - 0 0 2 connected\nc :5@6 master - 0 0 3 connected`;
  return { ...ownNodeOf(1, "cluster_site_voters:3\r\n", line, list([])), ...more };
}

const empty = node("master -");
const replica = node("slave b", "", { isSynchronized: true });
const slots = [{ first: 1, last: 5 }];

/** The node shows one of `polls` after the other, and one of `jobs`; undefined is no reply. */
async function run(
  step: object,
  polls: (OwnNode | "silent")[],
  jobs: (Reply[] | undefined)[] = [],
) {
  const done: string[] = [];
  const link = {
    failure: { message: "no reply" },
    poll: async () => polls.shift()!,
    call: async (...words: string[]) => {
      if (words[1] === "GETSLOTMIGRATIONS") return list(jobs.shift() ?? (await Promise.reject()));
      done.push(words.slice(1).join(" "));
      return list([]);
    },
  };
  const remove = async () => void done.push("removed");
  const problem = await takeStep({ port: 1, ...step } as NodeStep, { link, remove });
  return { problem, done };
}

test.each([
  [{ kind: "replicate", primaryId: "b" }, [empty], "REPLICATE b"],
  [{ kind: "release", primaryId: "b" }, [replica], "REPLICATE NO ONE"],
  [{ kind: "claim", slots }, [empty], "ADDSLOTSRANGE 1 5"],
  [{ kind: "removeNode" }, [empty], "removed"],
  [{ kind: "failover" }, [replica, node("master -", "1")], "FAILOVER"],
])("%j is performed", async (step, polls, command) => {
  expect(await run(step, [...polls])).toEqual({ problem: undefined, done: [command] });
});

test("a node that has got data or a role meanwhile is neither emptied nor removed", async () => {
  const filled = [{ hasKeys: true }, { isMoving: true }].map((more) => ({ ...empty, ...more }));
  for (const now of [node("master -", "7"), replica, ...filled, "silent" as const]) {
    for (const kind of ["replicate", "removeNode", "release"]) {
      const result = await run({ kind, primaryId: "c" }, [now]);
      expect(result).toEqual({ problem: expect.any(String), done: [] });
    }
  }
});

test("a step waits until the node knows the other one", async () => {
  const polls = [{ ...empty, view: empty.view.slice(0, 1) }, empty];
  expect((await run({ kind: "replicate", primaryId: "b" }, polls)).done).toEqual(["REPLICATE b"]);
  expect(polls).toEqual([]);
});

test("a replica that is not in sync does not try to take over", async () => {
  expect(await run({ kind: "failover" }, [node("slave b")])).toEqual({
    problem: "the replica is not in sync with its primary",
    done: [],
  });
});

test("a move ends with its own job, also if the node is slow to reply", async () => {
  const old = job("old", "success");
  const move = (...jobs: (Reply[] | undefined)[]) =>
    run({ kind: "move", slots, targetId: "b" }, [empty], [[old], ...jobs]);
  expect(await move(undefined, [job("new", "success"), old])).toEqual({
    problem: undefined,
    done: ["MIGRATESLOTS SLOTSRANGE 1 5 NODE b"],
  });
  const failed = await move([job("new", "streaming"), old], [job("new", "failed", "full"), old]);
  expect(failed.problem).toBe("full");
  expect((await move([])).problem).toBe("the node has restarted");
});

test("a move is cancelled when the link to its target breaks", async () => {
  const view = empty.view.map((line) => (line.id === "b" ? { ...line, flags: ["fail?"] } : line));
  const jobs = Array.from({ length: 20 }, () => [job("new", "streaming")]);
  const step = { kind: "move", slots, targetId: "b" };
  expect(await run(step, [empty, { ...empty, view }], [[], ...jobs])).toEqual({
    problem: "the source node cannot reach the target node",
    done: ["MIGRATESLOTS SLOTSRANGE 1 5 NODE b", "CANCELSLOTMIGRATIONS"],
  });
});

test("a release is repeated while a durable member says TRYAGAIN, and not after another error", async () => {
  const release = (...errors: string[]) => {
    const call = async () => errors.length > 0 && Promise.reject(new Error(errors.shift()));
    return takeStep(
      { kind: "release", port: 1, primaryId: "b" },
      { link: { poll: async () => replica, call } },
    );
  };
  expect([await release("TRYAGAIN"), await release("ERR")]).toEqual([undefined, "ERR"]);
});
