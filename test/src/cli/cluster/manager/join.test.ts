/** Tests that waiting for the nodes of a cluster times out, but not while they are making progress. */
import { afterEach, expect, mock, spyOn, test } from "bun:test";
import { defaultOptions } from "../../../../../src/cli/client/options.ts";
import { Output } from "../../../../../src/cli/client/output.ts";
import { waitForJoin } from "../../../../../src/cli/cluster/manager/join.ts";
import { ClusterManager } from "../../../../../src/cli/cluster/manager/manager.ts";
import { ManagedNode } from "../../../../../src/remote/managed-node.ts";
import { ScriptedTool } from "../../../../support/tools/scripted-tool.ts";

afterEach(() => mock.restore());

const NODES = 6;

/** Each poll takes 25 s. All nodes know each other, except the first: it knows `knownAt(poll)` of them, or loads data. */
function slowCluster(knownAt: (poll: number) => number | "loading"): ScriptedTool {
  let polls = 0;
  spyOn(performance, "now").mockImplementation(() => polls * 25_000);
  spyOn(Bun, "sleep").mockImplementation(async () => void polls++);
  const tool: ScriptedTool = new ScriptedTool(NODES, (asked) => {
    const known = asked === tool.nodes[0] ? knownAt(polls) : NODES;
    if (known === "loading") return "LOADING Redis is loading the dataset in memory";
    return tool.nodes
      .slice(0, known)
      .map(({ id, address }, slot) => `${id} ${address} master - 0 0 0 connected ${slot}\n`)
      .join("");
  });
  return tool;
}

test("nodes that never join end the wait, with the reason", async () => {
  const tool = slowCluster(() => 1);
  expect(await waitForJoin(tool)).toBe(false);
  expect(tool.text).toEndWith("\nnot all nodes joined the cluster within 75 s");
});

test("a view that changes back and forth is no progress", async () => {
  expect(await waitForJoin(slowCluster((poll) => 1 + (poll % 2)))).toBe(false);
});

test("nodes that learn something every 50 s get all the time they need", async () => {
  expect(await waitForJoin(slowCluster((poll) => 1 + Math.floor(poll / 2)))).toBe(true);
  expect(performance.now()).toBe(250_000);
});

test("the time in which a node loads its data does not count", async () => {
  expect(await waitForJoin(slowCluster((poll) => (poll < 20 ? "loading" : NODES)))).toBe(true);
});

test("a node that keeps its connection but does not reply is lost", async () => {
  using silent = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data: () => {} } });
  const output = new Output();
  const printError = spyOn(output, "printError").mockImplementation(() => {});
  const manager = new ClusterManager(defaultOptions(false), new Map(), output);
  const node = new ManagedNode("127.0.0.1", silent.port);
  await manager.connect(node);
  expect(await manager.view(node, "NODES", 10)).toBeUndefined();
  expect(node.isLost).toBe(true);
  expect(printError.mock.calls).toEqual([
    [
      `[ERR] The connection to node ${node.address} is lost: no reply to CLUSTER NODES within 0.01 s\n`,
    ],
  ]);
});
