/**
 * Random attacks on real servers. The server must keep replying, and the files that it leaves must load.
 * `hostile.slow.test.ts` runs a few rounds of each, `hostile.soak.ts` many.
 */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Prng } from "../../../src/base/prng.ts";
import { BusPeer } from "../../support/cluster/bus-peer.ts";
import { freePort } from "../../support/run/ports.ts";
import { pace, randomMoment } from "../../support/run/time.ts";
import { startServer, type TestServer, until } from "../../support/servers/server.ts";
import { expectAlive } from "./alive.ts";
import { attackWithCommands } from "./commands.ts";
import { HostileMembers } from "./members.ts";
import { HostilePrimary } from "./primary.ts";
import { attackAsReplicas } from "./replicas.ts";

/**
 * Sends every command with random arguments from a client with all permissions. CONFIG REWRITE saves the settings that
 * were changed.
 */
export function commands(seed: number, rounds: number, cluster: boolean): Promise<void> {
  return survives(cluster, async (server) => {
    await attackWithCommands(server, new Prng(seed), rounds);
    const client = await server.connect();
    await client.must("CONFIG", "REWRITE");
    client.close();
  });
}

/** Sends invalid messages to the bus port, from members and from unknown nodes. */
export function members(seed: number, rounds: number): Promise<void> {
  const prng = new Prng(seed);
  return survives(true, async (server) => {
    const client = await server.connect();
    await client.must("CLUSTER", "ADDSLOTSRANGE", 0, 16_383);
    const id = String(await client.must("CLUSTER", "MYID"));
    client.close();
    const peer = await BusPeer.listen(prng.hex(40));
    try {
      await meet(server, peer);
      const ports = [server.port, peer.header.port];
      const attackers = new HostileMembers(prng, [id, peer.header.sender], ports);
      for (let round = 0; round < rounds; round++) {
        await attackers.attack(server.port + 10_000, 200);
        await expectAlive(server, () => `round ${round} of bus messages`);
      }
    } finally {
      peer.close();
    }
  });
}

async function meet(server: TestServer, peer: BusPeer): Promise<void> {
  const client = await server.connect();
  await client.must("CLUSTER", "MEET", "127.0.0.1", peer.header.port);
  const isMember = async (): Promise<boolean> =>
    String(await client.must("CLUSTER", "NODES")).includes(peer.header.sender);
  await until(isMember, 10_000, () => "the peer is a member");
  client.close();
}

/** Sends invalid requests of replicas to a primary. */
export function replicas(seed: number, rounds: number): Promise<void> {
  return survives(false, (server) => attackAsReplicas(server, new Prng(seed), rounds));
}

/** Replicates a primary that sends damaged data and all kinds of commands. */
export function primary(seed: number, rounds: number): Promise<void> {
  const prng = new Prng(seed);
  return survives(false, async (server) => {
    const client = await server.connect();
    for (const [index, type] of ["SET", "RPUSH", "SADD"].entries()) {
      for (let key = 0; key < 30; key++)
        await client.must(type, `${index}:${key}`, "v".repeat(key));
    }
    await client.must("HSET", "h", "f", "v", "g", "w");
    await client.must("ZADD", "z", 1, "a", 2.5, "b");
    await client.must("XADD", "x", "*", "f", "v");
    await client.must("SAVE");
    const hostile = new HostilePrimary(prng, readFileSync(join(server.directory, "dump.rdb")));
    const port = await hostile.listen();
    try {
      for (let round = 0; round < rounds; round++) {
        if (prng.chance(0.6)) await client.must("REPLICAOF", "NO", "ONE");
        await client.must("REPLICAOF", "127.0.0.1", port);
        await pace(20);
        await randomMoment(prng, 100);
        await expectAlive(server, () => `round ${round} of a hostile primary`);
      }
    } finally {
      hostile.stop();
      client.close();
    }
  });
}

/** Runs `attack` on a server, shuts it down normally, and restarts it with its files. */
async function survives(
  cluster: boolean,
  attack: (server: TestServer) => Promise<void>,
): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), "atoll-hostile-"));
  const port = freePort();
  const start = (config: string | Uint8Array): Promise<TestServer> =>
    startServer({ directory, port, cluster, config });
  try {
    const open = "enable-protected-configs yes\nenable-debug-command yes\n";
    const server = await start(`save ""\n${open}`);
    try {
      await attack(server);
    } finally {
      await server.stop();
    }
    const again = await start(readFileSync(join(directory, "redis.conf")));
    await again.stop();
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
