/**
 * Sends values that the bus or nodes.conf cannot store, from a member and by CONFIG SET. The node must keep running,
 * and its file must load.
 */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { RespClient } from "../../support/clients/resp-client.ts";
import { BusPeer } from "../../support/cluster/bus-peer.ts";
import { freePort } from "../../support/run/ports.ts";
import { startServer, type TestServer, until } from "../../support/servers/server.ts";

const peerId = "a70110000000000000000000000000000000beef";

describe("a cluster node survives", () => {
  const directory = mkdtempSync(join(tmpdir(), "atoll-hostile-"));
  const port = freePort();
  const otherPort = freePort();
  let node: TestServer;
  let peer: BusPeer;

  const start = (): Promise<TestServer> => startServer({ directory, port, cluster: true });
  const call = async (...args: (string | number)[]): Promise<string> => {
    const client = await node.connect();
    const reply = await client.call(...args);
    client.close();
    return String(reply);
  };

  beforeAll(async () => {
    node = await start();
    peer = await BusPeer.listen(peerId);
    await call("CLUSTER", "MEET", "127.0.0.1", peer.header.port);
    await until(
      async () => (await call("CLUSTER", "NODES")).includes(peerId),
      8000,
      () => "the peer is a member",
    );
  });

  afterAll(async () => {
    peer.close();
    await node.stop();
    rmSync(directory, { recursive: true });
  });

  test("a member with the greatest epoch that sends gossip with an invalid address", async () => {
    const link = (await peer.connect(port + 10_000)) as never;
    const epochs = { currentEpoch: Number.MAX_SAFE_INTEGER, configEpoch: Number.MAX_SAFE_INTEGER };
    const place = { ip: "127.0.0.1", port: 60_000, busPort: 0, plainPort: 0 };
    const seen = { pingSentSeconds: 0, pongReceivedMs: 0, flags: 1 };
    const gossip = [{ nodeId: "9".repeat(40), ...seen, ...place }];
    peer.say(link, { type: "ping", gossip, extensions: {} }, epochs);
    await until(
      async () => (await call("CLUSTER", "INFO")).includes(`epoch:${epochs.currentEpoch}`),
      8000,
      () => "the epoch is believed",
    );
    expect(await call("CLUSTER", "BUMPEPOCH")).toBe(`BUMPED ${epochs.currentEpoch}`);
    expect(await call("CLUSTER", "NODES")).not.toContain(":60000");
  });

  test("CONFIG SET of an address that is too long for messages", async () => {
    const refusal =
      "ERR CONFIG SET failed (possibly related to argument 'cluster-announce-ip') - The announced " +
      "address must be an IP address or a host name of at most 45 characters";
    for (const address of ["x".repeat(46), "a b", "a,b", "a\nb"]) {
      expect(await call("CONFIG", "SET", "cluster-announce-ip", address)).toContain(refusal);
    }
    expect(await call("CONFIG", "SET", "cluster-announce-ip", "x".repeat(45))).toBe("OK");
  });

  test("CONFIG SET port, and keeps its bus port", async () => {
    expect(await call("CONFIG", "SET", "port", otherPort)).toBe("OK");
    const client = await RespClient.connect({ port: otherPort });
    expect(String(await client.call("CLUSTER", "NODES"))).toContain(
      `:${otherPort}@${port + 10_000}`,
    );
    await client.call("CONFIG", "SET", "port", port);
    client.close();
  });

  test("unknown connections to the bus port, which do not count for maxclients", async () => {
    expect(await call("CONFIG", "SET", "maxclients", 10)).toBe("OK");
    const strangers = await Promise.all(
      Array.from({ length: 20 }, () => peer.connect(port + 10_000)),
    );
    // The node has taken them all once it answers over one that came later.
    const link = (await peer.connect(port + 10_000)) as never;
    peer.heard.length = 0;
    peer.say(link, { type: "ping", gossip: [], extensions: {} });
    await peer.hear("pong");
    expect(await call("PING")).toBe("PONG");
    for (const socket of strangers) socket.terminate();
    await call("CONFIG", "SET", "maxclients", 100);
  });

  test("a restart from its file after all that", async () => {
    expect(await call("CLUSTER", "SAVECONFIG")).toBe("OK");
    await node.signal("SIGKILL");
    node = await start();
    expect(await call("CLUSTER", "NODES")).toContain(peerId);
  });
});
