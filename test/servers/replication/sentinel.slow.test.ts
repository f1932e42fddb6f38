/** A real Sentinel replaces a primary that has died. */
import { afterEach, expect } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { follow, type Peer, Peers, settled } from "../../support/replication/pair.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { testWithRedis } from "../../support/servers/oracle.ts";
import { startServer, type TestServer, until } from "../../support/servers/server.ts";

let peers = new Peers();
let sentinel: TestServer | undefined;
afterEach(async () => {
  await sentinel?.stop();
  await peers.stop();
  peers = new Peers();
});

const portOf = ({ server }: Peer): string => String(server.port);
const configOf = ({ server }: Peer): string =>
  readFileSync(join(server.directory, "redis.conf"), "latin1");

/** Sentinel closes the connections of all clients when a server's role changes. */
async function connectedAgain(peer: Peer): Promise<Peer> {
  return { ...peer, client: await peer.server.connect() };
}

testWithRedis(
  "a replica follows the new primary, also when it starts again",
  async () => {
    const start = (): Promise<Peer> => peers.start("atoll", [], undefined, undefined, "save 60 1");
    const first = await start();
    const second = await start();
    const third = await start();
    for (const replica of [second, third]) {
      await follow(replica, first);
      await settled(first, replica);
    }
    const config = [
      `sentinel monitor group 127.0.0.1 ${portOf(first)} 1`,
      `sentinel down-after-milliseconds group ${scaled(1000)}`,
    ].join("\n");
    sentinel = await startServer({ real: true, config, args: ["--sentinel"] });
    const client = await sentinel.connect();
    await until(async () => {
      const replicas = String(await client.must("SENTINEL", "REPLICAS", "group"));
      return [second, third].every((peer) => replicas.includes(portOf(peer)));
    }, 20_000);
    await first.server.signal("SIGKILL");
    const addressNow = async (): Promise<string> =>
      String(await client.must("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "group"));
    await until(async () => (await addressNow()) !== `127.0.0.1,${portOf(first)}`, 20_000);
    const address = await addressNow();
    const [leader, follower] = address.endsWith(portOf(second)) ? [second, third] : [third, second];
    const line = `replicaof 127.0.0.1 ${portOf(leader)}`;
    await until(() => configOf(follower).includes(line), 30_000);
    expect(configOf(leader)).not.toContain("replicaof");
    const primary = await connectedAgain(leader);
    await settled(primary, await connectedAgain(follower));
    client.close();
  },
  90_000,
);
