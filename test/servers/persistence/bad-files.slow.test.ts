/** A bare server does not start from files that it knows to be bad, and its advice brings the data back. */
import { expect, test } from "bun:test";
import { chownSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { encodeCommand } from "../../support/clients/resp-client.ts";
import {
  common,
  filesOf,
  increment,
  rewrite,
  run,
  send,
  withDirectory,
} from "../../support/servers/append-only.ts";
import { describeWithRedis } from "../../support/servers/oracle.ts";
import { atollCommand, spawnServer, until } from "../../support/servers/server.ts";

const manifest = "appendonlydir/appendonly.aof.manifest";

async function expectRefusal(directory, text) {
  const server = await spawnServer({ directory, args: common });
  try {
    await server.untilLogged(text, 30_000);
    expect(await server.process.exited).toBe(1);
  } finally {
    await server.stop();
  }
}

async function check(directory, ...options) {
  const result = await Bun.$`echo y | ${atollCommand()} check-aof ${options} ${manifest}`
    .cwd(directory)
    .nothrow()
    .quiet();
  return [result.exitCode, result.text()];
}

function edit(directory, from, to) {
  const text = readFileSync(increment(directory), "latin1");
  expect(text).toContain(from);
  writeFileSync(increment(directory), text.replace(from, to), "latin1");
}

const values = (directory, options) =>
  run(directory, (client) => client.must("MGET", "before", "order", "after"), options);

function writeOrders(directory, policy = "always") {
  const write = async (client) => {
    await client.must("SET", "before", 1);
    await client.must("SET", "order", "pays-1000");
    await client.must("SET", "after", 2);
  };
  return run(directory, write, { args: ["--appendfsync", policy] });
}

test.each([
  ["--fix", ["1", null, null]],
  ["--accept-changes", ["1", "pays-9000", "2"]],
])("a changed value stops the start until check-aof %s", (option, expected) =>
  withDirectory(async (directory) => {
    await writeOrders(directory);
    // A later process begins a checksum of its own, which matches.
    await run(directory, (client) => client.must("SET", "later", 1));
    edit(directory, "pays-1000", "pays-9000");
    await expectRefusal(directory, "does not match its checksum between the offsets");
    expect(await check(directory)).toEqual([1, expect.stringContaining("--accept-changes")]);
    expect((await check(directory, option))[0]).toBe(0);
    expect(await values(directory)).toEqual(expected);
  }),
);

test.each(["everysec", "no"])("writes get a checksum before a crash, appendfsync %s", (policy) =>
  withDirectory(async (directory) => {
    const write = async (client) => {
      await client.must("SET", "order", "pays-1000");
      await until(() => /pays-1000\r\n#SUM:/.test(readFileSync(increment(directory), "latin1")));
    };
    await run(directory, write, { args: ["--appendfsync", policy], end: "SIGKILL" });
    edit(directory, "pays-1000", "pays-9000");
    await expectRefusal(directory, "does not match its checksum");
  }),
);

test("an operator may still remove a FLUSHALL with an editor", () =>
  withDirectory(async (directory) => {
    await writeOrders(directory);
    await run(directory, (client) => client.must("FLUSHALL"));
    edit(directory, Buffer.from(encodeCommand(["FLUSHALL"])).toString("latin1"), "");
    expect(await values(directory)).toEqual(["1", "pays-1000", "2"]);
  }));

describeWithRedis("the checksums", () => {
  test("are ignored by Redis, which may continue the file", () =>
    withDirectory(async (directory) => {
      await writeOrders(directory);
      await run(directory, (client) => client.must("INCR", "after"), { real: true });
      expect(await values(directory)).toEqual(["1", "pays-1000", "3"]);
      edit(directory, "pays-1000", "pays-9000");
      await expectRefusal(directory, "does not match its checksum");
    }));
});

test("check-aof refuses a command that the server does not know", () =>
  withDirectory(async (directory) => {
    await writeOrders(directory);
    writeFileSync(increment(directory), encodeCommand(["SEU", "order", "1"]));
    expect(await check(directory)).toEqual([1, expect.stringContaining("Unknown command 'SEU'")]);
  }));

test("check-aof goes back neither before the base file, nor in a log without timestamps", () =>
  withDirectory(async (directory) => {
    await writeOrders(directory);
    const cutAt = (seconds) => check(directory, "--truncate-to-timestamp", String(seconds));
    expect(await cutAt(1000)).toEqual([1, expect.stringContaining("cannot go back to 1000")]);
    expect(await cutAt(2 ** 32)).toEqual([1, expect.stringContaining("without timestamps")]);
  }));

test.each([
  ["incremental file", async () => {}],
  ["base file", rewrite],
])("without its manifest, an old RDB file does not replace the %s", (_, finish) =>
  withDirectory(async (directory) => {
    await run(directory, async (client) => {
      await send(client, ["SET", "before", 1], ["SAVE"], ["SET", "after", 2]);
      await finish(client);
    });
    rmSync(join(directory, manifest));
    await expectRefusal(directory, `atoll check-aof --fix ${directory}/${manifest}`);
    const owner = process.getuid() === 0 ? 12_345 : process.getuid();
    for (const name of filesOf(directory))
      chownSync(join(directory, "appendonlydir", name), owner, -1);
    expect((await check(directory, "--fix"))[0]).toBe(0);
    expect(statSync(join(directory, manifest)).uid).toBe(owner);
    expect(await values(directory)).toEqual(["1", null, "2"]);
  }),
);

test("after a crash in the first rewrite, an outdated append-only file is not served", () =>
  withDirectory(async (directory) => {
    await writeOrders(directory);
    const switchOn = async (client) => {
      await send(client, ["SET", "order", "newer"], ["SAVE"]);
      await client.must("CONFIG", "SET", "rdb-key-save-delay", 60_000_000);
      await client.must("CONFIG", "SET", "appendonly", "yes");
    };
    await run(directory, switchOn, { args: ["--appendonly", "no"], end: "SIGKILL" });
    await expectRefusal(directory, "Move appendonlydir away to load the RDB file");
    rmSync(join(directory, "appendonlydir"), { recursive: true });
    expect(await values(directory)).toEqual([null, "newer", null]);
    expect(await values(directory), "the marker is gone").toEqual([null, "newer", null]);
  }));
