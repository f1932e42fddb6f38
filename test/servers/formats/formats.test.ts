/**
 * Tests that this release loads everything that earlier releases have stored. Those releases wrote the fixtures: see
 * `record.ts`.
 */
import { afterAll, describe, expect, test } from "bun:test";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ReplyError, RespClient } from "../../support/clients/resp-client.ts";
import { useExecutable } from "../../support/cluster/cluster.ts";
import { effort } from "../../support/run/effort.ts";
import { freePort, freePorts } from "../../support/run/ports.ts";
import {
  atollCommand,
  type ServerOptions,
  startServer,
  until,
} from "../../support/servers/server.ts";
import { BackupRig } from "../../support/tools/backups.ts";
import { databasesOf, nodeOf, sentinelOf } from "./contents.ts";
import { Fixture, movePorts, RELEASES } from "./fixture.ts";

const home = mkdtempSync(join(tmpdir(), "atoll-formats-"));
afterAll(() => rmSync(home, { recursive: true, force: true }));

async function withServer(options: ServerOptions, use: (client: RespClient) => Promise<void>) {
  await using stack = new AsyncDisposableStack();
  const server = stack.adopt(await startServer(options), async (it) => void (await it.stop()));
  await use(stack.adopt(await server.connect(), (client) => client.close()));
}

for (const release of effort(RELEASES.slice(-1), RELEASES)) {
  const fixture = await Fixture.read(release);
  const { expected } = fixture;

  const unpack = async (folder: string, change?: (text: string) => string): Promise<string> => {
    const directory = mkdtempSync(join(home, `${folder}-`));
    await fixture.unpack(folder, directory, change);
    return directory;
  };
  const unpackServer = async (folder: string): Promise<ServerOptions> => {
    const directory = await unpack(folder);
    return { directory, config: readFileSync(join(directory, "redis.conf")) };
  };

  describe(`the files of release ${release}`, () => {
    test.each(Object.keys(expected.servers))("a single server: %s", async (name) => {
      await withServer(await unpackServer(name), async (client) => {
        expect(await databasesOf(client)).toEqual(expected.servers[name]);
        if (expected.hasFunctions) expect(await client.call("FCALL", "twice", 0, 21)).toBe(42);
        if (!fixture.has(`${name}/users.acl`)) return;
        expect(await client.call("AUTH", "shop", "secret")).toBe("OK");
        expect(await client.call("GET", "{a}number")).toBe("-12345");
        expect(await client.call("SET", "log:1", "x")).toBe("OK");
        expect(await client.call("GET", "{b}number")).toBeInstanceOf(ReplyError);
      });
    });

    test("the folder of atoll up: every node has its ID, role, slots and keys", async () => {
      const port = freePorts(6);
      const directory = await unpack("up", (text) => movePorts(text, expected.port, port));
      const executable = await useExecutable();
      const run = (...words: string[]) =>
        Bun.spawn([executable, ...words, "--dir", directory], { stdout: "ignore" }).exited;
      try {
        expect(await run("up", "--detach")).toBe(0);
        for (const [at, node] of expected.nodes.entries()) {
          const client = await RespClient.connect({ port: port + at });
          const isInSync = async () =>
            /role:master|master_link_status:up/.test(`${await client.must("INFO", "replication")}`);
          await until(isInSync, 30_000);
          expect(await nodeOf(client)).toEqual(node);
          client.close();
        }
      } finally {
        await run("down");
      }
    }, 120_000);

    if (expected.acl) {
      test("the users are the same, and a REST token still logs in", async () => {
        const port = freePort();
        const args = ["--http-port", `${port}`, "--http-rest", "yes", "--http-rest-token", "other"];
        await withServer({ ...(await unpackServer("aof")), args }, async (client) => {
          expect(await client.must("ACL", "LIST")).toEqual(expected.acl.users);
          const headers = { Authorization: `Bearer ${expected.acl.restToken}` };
          const response = await fetch(`http://127.0.0.1:${port}/get/{a}number`, { headers });
          expect(await response.json()).toEqual({ result: "-12345" });
        });
      });
    }

    if (expected.sentinel) {
      // It runs alone, so it can know all this only from its file.
      test("a sentinel has its ID, its primary, and the servers and sentinels around it", async () => {
        const port = freePorts(6);
        const move = (text: string) => movePorts(text, expected.sentinel.port, port);
        const directory = await unpack("sentinel", move);
        const command = [...atollCommand(), "sentinel", join(directory, "sentinel.conf")];
        await withServer({ directory, command, port: port + 3 }, async (client) => {
          expect(await sentinelOf(client, port)).toEqual(expected.sentinel.state);
        });
      });
    }

    for (const [name, databases] of Object.entries(expected.backups ?? {})) {
      test(`a backup is restored: ${name}`, async () => {
        await using rig = new BackupRig();
        await fixture.unpack(name, rig.home);
        const isEncrypted = fixture.has(`${name}/backup.key`);
        const { client, address } = await rig.server();
        await rig.must(
          `restore ${address} target --yes${isEncrypted ? " --key-file backup.key" : ""}`,
        );
        expect(await databasesOf(client)).toEqual(databases);
        expect(await client.call("FCALL", "twice", 0, 21)).toBe(42);
      });
    }
  });
}
