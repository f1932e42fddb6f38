/** A server and `atoll check-aof` with a log that is known to be incomplete or outdated. */

import { expect, test } from "bun:test";
import {
  appendFileSync,
  existsSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import {
  increment,
  rewrite,
  run,
  untilRewritten,
  withDirectory,
} from "../../../support/servers/append-only.ts";
import { atollCommand, spawnServer } from "../../../support/servers/server.ts";

const saving = ["--save", "3600 1", "--appendfsync", "always"];
const withoutLog = [...saving, "--appendonly", "no"];
const manifestIn = (directory: string): string =>
  join(directory, "appendonlydir/appendonly.aof.manifest");

/** Leaves one key in the base file, one in the incremental file, and both in the RDB file. */
function fill(directory: string): Promise<void> {
  return run(
    directory,
    async (client) => {
      await client.must("SET", "first", "1");
      await rewrite(client);
      await client.must("SET", "second", "2");
    },
    { args: saving },
  );
}

const keyCount = (directory: string, args = saving): Promise<unknown> =>
  run(directory, (client) => client.must("DBSIZE"), { args });

/** Returns the log of a server that must not start. */
async function refusal(directory: string): Promise<string> {
  const server = await spawnServer({ directory, args: ["--appendonly", "yes"] });
  try {
    await server.untilLogged(/atoll check-aof|Cannot load|Ready to accept/);
    expect(server.log).not.toContain("Ready to accept");
    expect(await server.process.exited).toBe(1);
    await server.outputEnded;
    return server.log;
  } finally {
    await server.signal("SIGKILL");
  }
}

/** Runs the command that the log advises, and returns its exit code. */
function runAdvised(log: string, ...options: string[]): Promise<number> {
  const words = /atoll check-aof (.*)/.exec(log)[1].split(" ");
  const command = [...atollCommand(), "check-aof", ...options, ...words];
  return Bun.spawn(command, { cwd: "/", stdin: Buffer.from("y\n"), stdout: "ignore" }).exited;
}

test("an emptied base file is refused, and the RDB file has the keys", () =>
  withDirectory(async (directory) => {
    await fill(directory);
    writeFileSync(join(directory, "appendonlydir/appendonly.aof.2.base.rdb"), "");
    expect(await runAdvised(await refusal(directory), "--fix")).toBe(1);
    renameSync(join(directory, "appendonlydir"), join(directory, "away"));
    expect(await keyCount(directory)).toBe(2);
  }));

test("an incremental file that was emptied after a stop is refused until that is accepted", () =>
  withDirectory(async (directory) => {
    await fill(directory);
    writeFileSync(increment(directory, 2), "");
    const log = await refusal(directory);
    expect([await runAdvised(log), await runAdvised(log, "--fix")]).toEqual([1, 0]);
    expect(await keyCount(directory)).toBe(1);
  }));

test.each([0, 1])("a manifest with only its line %i is refused, and can be repaired", (kept) =>
  withDirectory(async (directory) => {
    await fill(directory);
    const lines = readFileSync(manifestIn(directory), "latin1").split("\n");
    writeFileSync(manifestIn(directory), `${lines[kept]}\n`);
    const log = await refusal(directory);
    expect([await runAdvised(log), await runAdvised(log, "--fix")]).toEqual([1, 0]);
    expect(await keyCount(directory)).toBe(2);
  }),
);

test("an end of erased flash is cut off, and other bytes get a command that repairs the file", () =>
  withDirectory(async (directory) => {
    await fill(directory);
    appendFileSync(increment(directory, 2), Buffer.alloc(512, 0xff));
    expect(await keyCount(directory)).toBe(2);
    appendFileSync(increment(directory, 2), Buffer.alloc(512, 0xfe));
    expect(await runAdvised(await refusal(directory))).toBe(0);
    expect(await keyCount(directory)).toBe(2);
  }));

test("a log is refused once the RDB file has writes that it lacks", () =>
  withDirectory(async (directory) => {
    await fill(directory);
    expect([await keyCount(directory, withoutLog), await keyCount(directory)]).toEqual([2, 2]);
    await run(directory, (client) => client.must("SET", "third", "3"), { args: withoutLog });
    expect(await refusal(directory)).toContain("lack later writes");
    renameSync(join(directory, "appendonlydir"), join(directory, "away"));
    expect(await keyCount(directory)).toBe(3);
  }));

test("a log that is switched off and on again, or off just before the stop, still loads", () =>
  withDirectory(async (directory) => {
    await run(
      directory,
      async (client) => {
        await client.must("CONFIG", "SET", "appendonly", "no");
        await client.must("SET", "first", "1");
        await client.must("SAVE");
        await client.must("CONFIG", "SET", "appendonly", "yes");
        await untilRewritten(client);
        await client.must("SET", "second", "2");
        await client.must("CONFIG", "SET", "appendonly", "no");
      },
      { args: saving },
    );
    expect(await keyCount(directory)).toBe(2);
    expect(existsSync(join(directory, "appendonlydir.unloaded"))).toBe(false);
  }));

test("switching the log on keeps the files that the server has never loaded", () =>
  withDirectory(async (directory) => {
    await fill(directory);
    await run(directory, (client) => client.must("SET", "third", "3"), {
      args: saving,
      end: "SIGKILL",
    });
    await run(
      directory,
      async (client) => {
        await client.must("CONFIG", "SET", "appendonly", "yes");
        await untilRewritten(client);
      },
      { args: withoutLog },
    );
    rmSync(join(directory, "appendonlydir"), { recursive: true });
    renameSync(join(directory, "appendonlydir.unloaded"), join(directory, "appendonlydir"));
    expect(await keyCount(directory)).toBe(3);
  }));
