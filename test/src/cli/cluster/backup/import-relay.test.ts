import { expect, test } from "bun:test";
import { relayKey } from "../../../../../src/cli/cluster/backup/import-relay.ts";
import { ServerConnection } from "../../../../../src/remote/connection.ts";
import { ManagedNode } from "../../../../../src/remote/managed-node.ts";
import { startServer } from "../../../../support/servers/server.ts";

test("a write to the source while its key is on the way is not lost", async () => {
  const servers = await Promise.all([startServer(), startServer()]);
  const [source, target] = servers.map(({ port }) => new ManagedNode("127.0.0.1", port));
  try {
    for (const node of [source, target]) node.connection = await ServerConnection.open(node);
    const [writer, reader] = await Promise.all(servers.map((server) => server.connect()));
    const callWithin = target.connection.callWithin.bind(target.connection);
    let writes = [];
    target.connection.callWithin = async (...args) => {
      if (writes.length > 0) await writer.must(...writes.shift());
      return callWithin(...args);
    };
    const relay = async (key, during) => {
      await writer.must("SET", key, 1);
      writes = during;
      await relayKey({ source, target, copies: false, replaces: false, timeoutMs: 60_000 }, key);
      return [await writer.must("GET", key), await reader.must("GET", key)];
    };
    expect(await relay("a", [["INCR", "a"]])).toEqual([null, "2"]);
    expect(await relay("b", [["DEL", "b"]])).toEqual([null, null]);
    const failure = await relay("c", Array(10).fill(["INCR", "c"])).catch(String);
    expect(failure).toContain("--replace");
    expect(await writer.must("GET", "c")).toBe("11");
  } finally {
    for (const node of [source, target]) node.connection?.close();
    await Promise.all(servers.map((server) => server.stop()));
  }
});
