/** The tools for a cluster when they get wrong input, lose a connection, or find that the cluster has changed. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { defaultOptions } from "../../../../../src/cli/client/options.ts";
import { Output } from "../../../../../src/cli/client/output.ts";
import { waitForJoin } from "../../../../../src/cli/cluster/manager/join.ts";
import { ClusterManager } from "../../../../../src/cli/cluster/manager/manager.ts";
import { moveSlot } from "../../../../../src/cli/cluster/move/move-slot.ts";
import { runAtollAs, runAtollClient } from "../../../../support/clients/clients.ts";
import { type ClusterMember, TestCluster } from "../../../../support/cluster/cluster.ts";
import { until } from "../../../../support/servers/server.ts";

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start({ kinds: Array(4).fill("atoll") });
});
afterAll(() => cluster.stop());

const manage = (...args: string[]) => runAtollClient(["--cluster", ...args]);

class KeptOutput extends Output {
  text = "";
  override print(text: string): void {
    this.text += text;
  }
  override printError(text: string): void {
    this.text += text;
  }
}

async function withManager(use: (manager: ClusterManager, output: KeptOutput) => Promise<void>) {
  const output = new KeptOutput();
  const manager = new ClusterManager(defaultOptions(false), new Map(), output);
  await manager.load(cluster.member(0));
  try {
    await use(manager, output);
  } finally {
    for (const node of manager.nodes) node.connection?.close();
  }
}

test("numbers that make no sense are refused", async () => {
  const addresses = cluster.members.map(({ address }) => address);
  const created = await manage("create", ...addresses, "--cluster-replicas", "-1");
  expect(created).toMatchObject({ code: 1, errors: expect.stringContaining("negative") });
  await cluster.form(3);
  const ids = cluster.members.map(({ id }) => id);
  const allZero = ids.map((id) => `${id}=0`);
  for (const weights of [[`${ids[0]}=x`], [`${ids[0]}=`], [`${ids[0]}=-1`], ["=2"], allZero]) {
    const run = await manage(
      "rebalance",
      addresses[0]!,
      "--cluster-simulate",
      "--cluster-weight",
      ...weights,
    );
    expect({ weights, code: run.code, errors: run.errors }).toEqual({
      weights,
      code: 1,
      errors: expect.stringContaining("weight"),
    });
  }
});

test("a source that is named twice counts once", async () => {
  const source = cluster.member(0);
  const target = cluster.member(1);
  const way = ["--cluster-from", `${source.id},${source.id}`, "--cluster-to", target.id];
  const { output } = await manage("reshard", source.address, ...way, "--cluster-slots", "2");
  expect(output.match(/Moving slot \d+/g)).toEqual(["Moving slot 0", "Moving slot 1"]);
});

test("a move is complete although another primary has become a replica, and is loading", () =>
  withManager(async (manager) => {
    const [source, target, other] = [0, 1, 2].map((at) => manager.nodeById(cluster.member(at).id)!);
    const tryCall = manager.tryCall.bind(manager);
    manager.tryCall = async (node, ...args) =>
      node === other && args[1] === "SETSLOT"
        ? { type: "error", text: "LOADING Redis is loading the dataset in memory", items: [] }
        : tryCall(node, ...args);
    expect(await moveSlot(manager, source!, target!, 5000)).toBe(true);
  }));

test("a lost connection is reported once, and ends the wait for the nodes", () =>
  withManager(async (manager, output) => {
    const node = manager.nodes[1]!;
    await manager.call(node, "QUIT");
    expect(await waitForJoin(manager)).toBe(false);
    await manager.call(node, "PING");
    expect(output.text.split(`The connection to node ${node.address} is lost`)).toHaveLength(2);
  }));

test("a slot moves although a third node has become a replica meanwhile", () =>
  withManager(async (manager) => {
    const [source, target, , replica] = cluster.members.map(({ id }) => manager.nodeById(id)!);
    replica!.primaryId = undefined;
    expect(await moveSlot(manager, source!, target!, 0)).toBe(true);
    await cluster.untilAgreed();
  }));

test("the benchmark sends each node its own keys, also if a request needs several writes", async () => {
  const args = [
    "-p",
    String(cluster.member(0).port),
    "--cluster",
    "-q",
    "-c",
    "3",
    "-n",
    "6",
    "-P",
    "2",
  ];
  // The key of the second command is sent after the large argument of the first one.
  const command = ["-x", "eval", "return 1", "1", "{tag}"];
  const run = await runAtollAs("redis-benchmark", [...args, ...command], {
    input: "x".repeat(8_000_000),
  });
  expect(run).toMatchObject({ code: 0 });
  for (const member of cluster.members) {
    expect(String(await member.must("INFO", "errorstats"))).not.toContain("MOVED");
  }
});

test("the benchmark follows slots that move", async () => {
  const args = ["-p", String(cluster.member(0).port), "--cluster", "-q", "-c", "1", "-n", "1"];
  // Blocked clients get MOVED when their slot leaves.
  const running = runAtollAs("redis-benchmark", [...args, "blpop", "{tag}", "0"]);
  let source: ClusterMember | undefined;
  await until(async () => {
    for (const member of cluster.members) {
      if ((await member.fields("clients")).get("blocked_clients") === "1") source = member;
    }
    return source !== undefined;
  });
  await source!.must("CONFIG", "SET", "cluster-allow-replica-migration", "no");
  await manage("rebalance", source!.address, "--cluster-weight", `${source!.id}=0`);
  expect(await running).toMatchObject({ code: 0, errors: "" });
});
