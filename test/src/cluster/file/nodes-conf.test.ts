/** Writes nodes.conf. redis-server and Atoll can load each other's files. */
import { describe, expect, test } from "bun:test";
import { latin1Text } from "../../../../src/base/bytes/bytes.ts";
import { NodeFlag } from "../../../../src/cluster/bus/message.ts";
import { nodeLine } from "../../../../src/cluster/file/node-line.ts";
import { serializeClusterConfig } from "../../../../src/cluster/file/nodes-conf.ts";
import { parseClusterConfig } from "../../../../src/cluster/file/nodes-conf-read.ts";
import { addSlot, emptySlots } from "../../../../src/cluster/slots/slot-bitmap.ts";
import { config, me, other, record, text, third } from "../../../support/cluster/nodes-conf.ts";
import { describeWithTools } from "../../../support/servers/oracle.ts";
import { spawnServer, startServer, until } from "../../../support/servers/server.ts";

describe("writing", () => {
  test("omits nodes in handshake", () => {
    const nodes = [record(), record({ id: other, flags: NodeFlag.handshake })];
    expect(text({ nodes, currentEpoch: 0, lastVoteEpoch: 0 })).toBe(
      `${me} 127.0.0.1:7000@17000 myself,master - 0 0 0 connected\n` +
        "vars currentEpoch 0 lastVoteEpoch 0\n",
    );
  });
});

describeWithTools(["redis-server"], "our files in redis-server", () => {
  test("are loaded and shown by CLUSTER NODES", async () => {
    const slots = emptySlots();
    for (let slot = 0; slot < 16_384; slot += slot < 50 ? 2 : 1) {
      if (slot !== 300) addSlot(slots, slot);
    }
    const migrating = [{ slot: 2, nodeId: third }];
    const importing = [{ slot: 3, nodeId: third }];
    const myself = record({ configEpoch: 4, slots, migrating, importing, hostname: "" });
    const nodes = [
      myself,
      record({ id: other, port: 1, busPort: 2, flags: NodeFlag.replica, primaryId: me }),
      record({ id: third, ip: "::1", port: 3, busPort: 4, flags: NodeFlag.primary }),
    ];
    nodes[1] = { ...record(nodes[1]), configEpoch: 4, connected: false, hostname: "b.example" };
    nodes[2] = { ...record(nodes[2]), configEpoch: 9, connected: false };
    const epochs = { currentEpoch: 12, lastVoteEpoch: 11 };
    const own = {
      heldData: "foreign",
      copiedSlots: [
        [300, 300],
        [302, 310],
      ],
    } as const;
    const saved = serializeClusterConfig({ nodes, ...epochs, ...own });
    expect(parseClusterConfig(saved)).toMatchObject({ config: { ...epochs, ...own } });
    const first = await spawnServer({ real: true, cluster: true });
    await first.signal("SIGKILL");
    await Bun.write(`${first.directory}/nodes.conf`, saved);
    const { directory } = first;
    const server = await startServer({ real: true, cluster: true, directory });
    const client = await server.connect();
    let view: string[] = [];
    // Redis shows a node as connected while it dials it.
    await until(async () => {
      view = String(await client.must("CLUSTER", "NODES")).split("\n");
      return view.filter((line) => line.includes(" disconnected")).length === 2;
    });
    expect(String(await client.must("CLUSTER", "INFO"))).toContain("current_epoch:12\r\n");
    for (const node of nodes) {
      // Our own port is the server's, and ping times are reset.
      const place = { port: server.port, busPort: server.port + 10_000 };
      const expected = nodeLine(node === myself ? { ...node, ...place, ip: "127.0.0.1" } : node);
      const line = view.find((candidate) => candidate.startsWith(node.id)) ?? "";
      const timeless = (whole: string): string =>
        whole.replace(/ \d+ \d+ (?=\d+ (?:dis)?conn)/, " ");
      expect(timeless(line)).toBe(timeless(expected));
    }
    await client.must("CLUSTER", "SAVECONFIG");
    client.close();
    await server.stop();
    const back = parseClusterConfig(await Bun.file(`${directory}/nodes.conf`).bytes());
    if ("reason" in back) throw new Error(back.reason);
    expect(back.config).toMatchObject({ currentEpoch: 12, lastVoteEpoch: 11 });
    expect(back.config.nodes.length).toBe(3);
    await first.stop();
  });

  test("a file that was edited by hand gives the same cluster in both", async () => {
    const edited = [
      "",
      `${third}  :0@0 noflags,master,noaddr - x 0 2z maybe 0-9 300-250 20x`,
      `  "${me}" 127.0.0.1:1 Myself,MASTER - 0 0 1 connected 5-15 [5->-${other}] 30-`,
      `${other} 10.255.255.1:7001@17001,b.example slave ${me} 0 0 9 connected`,
      `${third} :0@0 master - 0 0 3 disconnected 12-40 [6-<-${other}]`,
      "VARS unknown x currentEpoch 7x",
      "vars lastVoteEpoch 4",
    ].join("\n");
    const views: string[] = [];
    for (const real of [true, false]) {
      const first = await spawnServer({ real, cluster: true });
      await first.signal("SIGKILL");
      await Bun.write(`${first.directory}/nodes.conf`, edited);
      const { directory } = first;
      const server = await startServer({ real, cluster: true, directory });
      const client = await server.connect();
      const nodes = String(await client.must("CLUSTER", "NODES"))
        .trim()
        .split("\n");
      const info = String(await client.must("CLUSTER", "INFO"));
      client.close();
      // Ports, times and links differ between the servers.
      const lines = nodes.map((line) =>
        line
          .replace(/^(\S+) \S+ (.*myself)/, "$1 $2")
          .replace(/ \d+ \d+ (?=\d+ (?:dis)?conn)/, " ")
          .replace(/(dis)?connected/, ""),
      );
      views.push([...lines.sort(), /current_epoch:\d+/.exec(info)?.[0]].join("\n"));
      await server.stop();
      await first.stop();
    }
    expect(views[1]).toBe(views[0] ?? "");
    expect(views[0]).toContain("current_epoch:7");
  });

  test("the file of a new redis-server node is written back unchanged", async () => {
    const server = await startServer({ real: true, cluster: true });
    const bytes = await Bun.file(`${server.directory}/nodes.conf`).bytes();
    const text = latin1Text(bytes);
    await server.stop();
    expect(latin1Text(serializeClusterConfig(config(text)))).toBe(text);
    expect(text).toContain(" :0@0 myself,master - 0 0 0 connected\n");
  });
});
