/** What a release has stored opens, whole, in this one. The fixtures were written by those releases: `record.ts`. */
import { afterAll, describe, expect, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buildExecutable } from "../../../build/executable.ts";
import { BUS_PORT_OFFSET, freePorts } from "../../support/ports.ts";
import { ReplyError, RespClient } from "../../support/resp-client.ts";
import { startServer, until } from "../../support/server.ts";
import { databasesOf, keysOf, placeOf } from "./contents.ts";

const home = mkdtempSync(join(tmpdir(), "atoll-formats-"));
afterAll(() => rmSync(home, { recursive: true, force: true }));

for (const release of ["fff0257", "b6f76dc"]) {
  const archive = new Bun.Archive(
    await Bun.file(join(import.meta.dir, `${release}.tar.gz`)).bytes(),
  );
  const files = await archive.files();
  const expected = await files.get("expected.json")!.json();

  /** Writes one folder of the fixture, and returns its path. `change` gets the names and the text files. */
  const unpack = async (folder: string, change = (text: string) => text): Promise<string> => {
    for (const [path, file] of files) {
      if (!path.startsWith(`${folder}/`)) continue;
      const content = /\.(conf|json)$/.test(path) ? change(await file.text()) : await file.bytes();
      await Bun.write(join(home, release, change(path)), content);
    }
    return join(home, release, folder);
  };

  describe(`the files of release ${release}`, () => {
    test.each(Object.keys(expected.servers))("a single server: %s", async (name) => {
      const directory = await unpack(name);
      const server = await startServer({
        directory,
        config: await Bun.file(join(directory, "redis.conf")).text(),
      });
      try {
        await server.untilLogged("Ready to accept connections");
        const client = await server.connect();
        expect(await databasesOf(client)).toEqual(expected.servers[name]);
        if (expected.hasFunctions) expect(await client.call("FCALL", "twice", 0, 21)).toBe(42);
        if (files.has(`${name}/users.acl`)) {
          expect(await client.call("AUTH", "shop", "secret")).toBe("OK");
          expect(await client.call("GET", "{a}number")).toBe("-12345");
          expect(await client.call("SET", "log:1", "x")).toBe("OK");
          expect(await client.call("GET", "{b}number")).toBeInstanceOf(ReplyError);
        }
        client.close();
      } finally {
        await server.stop();
      }
    });

    test("the folder of atoll up: every node has its ID, role, slots and keys", async () => {
      const port = freePorts(6);
      // The recorded ports may be taken here. Nothing else is changed.
      const directory = await unpack("up", (text) =>
        text.replace(/(?<=port |"port": |[:@/])\d{5}\b/g, (number) => {
          const at = (Number(number) - expected.port) % BUS_PORT_OFFSET;
          return at >= 0 && at < 6 ? `${Number(number) - expected.port + port}` : number;
        }),
      );
      const executable = await buildExecutable();
      const run = (...words: string[]) =>
        Bun.spawn([executable, ...words, "--dir", directory], { stdout: "ignore" }).exited;
      try {
        expect(await run("up", "--detach")).toBe(0);
        for (const [at, node] of expected.nodes.entries()) {
          const client = await RespClient.connect({ port: port + at });
          const isInSync = async () =>
            /role:master|master_link_status:up/.test(`${await client.must("INFO", "replication")}`);
          await until(isInSync, 30_000);
          await client.must("READONLY");
          expect({ place: await placeOf(client), keys: await keysOf(client) }).toEqual(node);
          client.close();
        }
      } finally {
        await run("down");
      }
    }, 120_000);
  });
}
