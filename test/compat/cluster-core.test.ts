/** Tests the core as a member of a cluster of real redis-server nodes. All of them must accept it as a normal node. */
import { afterAll, expect, test } from "bun:test";
import { parseClusterNodes } from "../../src/resp/node-lines.ts";
import type { RespClient } from "../support/clients/resp-client.ts";
import { BusShell } from "../support/cluster/bus-shell.ts";
import { scaled } from "../support/run/machine-speed.ts";
import { freePort } from "../support/run/ports.ts";
import { describeWithTools } from "../support/servers/oracle.ts";
import { startServer, type TestServer, until } from "../support/servers/server.ts";

const nodeTimeoutMs = scaled(1000);

interface RealNode {
  readonly server: TestServer;
  readonly client: RespClient;
  readonly id: string;
}

async function startReal(hostname: string, port?: number, directory?: string): Promise<RealNode> {
  const server = await startServer({
    real: true,
    cluster: true,
    args: [
      "--cluster-node-timeout",
      String(nodeTimeoutMs),
      ...(hostname === "" ? [] : ["--cluster-announce-hostname", hostname]),
    ],
    ...(port === undefined ? {} : { port }),
    ...(directory === undefined ? {} : { directory }),
  });
  const client = await server.connect();
  return { server, client, id: String(await client.must("CLUSTER", "MYID")) };
}

const text = async (node: RealNode, what: string): Promise<string> =>
  String(await node.client.must("CLUSTER", what));

/** Returns a node's line in CLUSTER NODES, or "" when there is none. */
function lineOf(nodes: string, id: string): string {
  return nodes.split("\n").find((line) => line.startsWith(id)) ?? "";
}

describeWithTools(["redis-server"], "the core in a cluster of redis-server nodes", () => {
  const reals: RealNode[] = [];
  const shells: BusShell[] = [];
  afterAll(async () => {
    for (const shell of shells) shell.stop();
    // In reverse order: the node that was killed owns the directory, and the one restarted from it must stop first.
    for (const { client, server } of reals.toReversed()) {
      client.close();
      await server.stop();
    }
  });

  test("joins, votes, becomes a replica, does a manual failover and wins an election", async () => {
    const [first, second, spare] = await Promise.all([
      startReal("one.example"),
      startReal(""),
      startReal("three.example"),
    ]);
    reals.push(first, second, spare);
    const options = { nodeTimeoutMs };
    const announceHostname = "atoll.example";
    const primary = new BusShell(freePort(), { ...options, announceHostname });
    const replica = new BusShell(freePort(), options);
    const deputy = new BusShell(freePort(), options);
    shells.push(primary, replica, deputy);

    await first.client.must("CLUSTER", "ADDSLOTSRANGE", "0", "5460");
    await second.client.must("CLUSTER", "ADDSLOTSRANGE", "5461", "10922");
    expect(primary.admin({ kind: "addSlotsRange", bounds: ["10923", "16383"] })).toBe("OK");
    await first.client.must("CLUSTER", "MEET", "127.0.0.1", second.server.port);
    await first.client.must("CLUSTER", "MEET", "127.0.0.1", portOf(primary));
    await first.client.must("CLUSTER", "MEET", "127.0.0.1", spare.server.port);
    const firstPort = String(first.server.port);
    const meet = { kind: "meet", ip: "127.0.0.1", port: firstPort, busPort: null } as const;
    expect([replica.admin(meet), deputy.admin(meet)]).toEqual(["OK", "OK"]);
    await until(async () => {
      const views = await Promise.all([first, second, spare].map((node) => text(node, "NODES")));
      views.push(...shells.map(({ core }) => core.queries.nodes(false)));
      return views.every((view) => view.split("\n").length === 7 && !/handshake|disc/.test(view));
    }, 15_000);

    await spare.client.must("CLUSTER", "REPLICATE", primary.id);
    expect(replica.admin({ kind: "replicate", nodeId: first.id, dbEmpty: true })).toBe("OK");
    expect(deputy.admin({ kind: "replicate", nodeId: second.id, dbEmpty: true })).toBe("OK");
    await until(async () => {
      const info = await Promise.all([first, second, spare].map((node) => text(node, "INFO")));
      info.push(...shells.map(({ core }) => core.queries.info()));
      return info.every((view) => view.includes("cluster_state:ok"));
    }, 15_000);
    await until(async () => {
      const view = await text(second, "NODES");
      return lineOf(view, replica.id).includes(` slave ${first.id} `);
    });
    // The views are equal except for times, "myself" and the order of the nodes.
    await until(
      async () => shape(await text(second, "NODES")) === shape(replica.core.queries.nodes(false)),
    );

    await first.client.must("PUBLISH", "news", "hello");
    await until(() => shells.every(({ published }) => published.includes("hello")));

    await until(() => haveSettledEpochs(reals, shells));
    await spare.client.must("CLUSTER", "FAILOVER", "FORCE");
    await until(
      () => primary.core.queries.primaryId === spare.id,
      5000,
      () => primary.log.join("\n"),
    );
    await until(async () => {
      const view = await text(second, "NODES");
      return lineOf(view, primary.id).includes(` slave ${spare.id} `);
    });

    const info = String(await second.client.must("INFO", "replication"));
    deputy.offset = Number(/master_repl_offset:(\d+)/.exec(info)?.[1]);
    expect(deputy.admin({ kind: "failover", mode: "normal" })).toBe("OK");
    await until(
      () => deputy.core.queries.isPrimary,
      5000,
      () => deputy.log.join("\n"),
    );
    await until(async () => {
      const view = await text(second, "NODES");
      return lineOf(view, second.id).includes(` myself,slave ${deputy.id} `);
    });

    const { directory, port } = first.server;
    first.client.close();
    await first.server.signal("SIGKILL");
    await until(
      () => replica.core.queries.isPrimary,
      10 * nodeTimeoutMs,
      () => replica.log.join("\n"),
    );
    await until(async () =>
      / master - .* 0-5460$/.test(lineOf(await text(second, "NODES"), replica.id)),
    );
    await until(async () => (await text(second, "INFO")).includes("cluster_state:ok"));

    const back = await startReal("one.example", port, directory);
    reals.push(back);
    await until(async () => {
      const view = await text(back, "NODES");
      return lineOf(view, back.id).includes(` myself,slave ${replica.id} `);
    }, 10_000);
    expect(
      shells.flatMap(({ log }) => log).filter((line) => line.startsWith("undecodable")),
    ).toEqual([]);
  });
});

/** A vote is refused if the voter knows a later epoch, or takes the candidate for a primary. */
async function haveSettledEpochs(reals: RealNode[], shells: BusShell[]): Promise<boolean> {
  const views = shells.map(({ core }) => [core.queries.nodes(false), core.queries.info()]);
  for (const node of reals) views.push([await text(node, "NODES"), await text(node, "INFO")]);
  const seen = new Set<string>();
  for (const [nodes = "", info = ""] of views) {
    const primaries = parseClusterNodes(nodes).filter(({ isPrimary }) => isPrimary);
    if (new Set(primaries.map(({ epoch }) => epoch)).size < primaries.length) return false;
    const claims = primaries.map(({ id, epoch }) => `${id} ${epoch}`).sort();
    seen.add(`${/cluster_current_epoch:\d+/.exec(info)} ${claims}`);
  }
  return seen.size === 1;
}

function portOf(shell: BusShell): number {
  return Number(shell.core.queries.shards()[0]?.nodes[0]?.find(([name]) => name === "port")?.[1]);
}

/** Returns CLUSTER NODES without the parts that differ from node to node. */
function shape(nodes: string): string {
  return nodes
    .trim()
    .split("\n")
    .map((line) => {
      const [id, address, flags, primary, , , epoch, link, ...slots] = line.split(" ");
      return [id, address, flags?.replace("myself,", ""), primary, epoch, link, ...slots].join(" ");
    })
    .sort()
    .join("\n");
}
