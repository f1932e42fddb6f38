/** Servers with little memory: a small share of this machine, or `ulimit`. */

import { afterEach, describe, expect, test } from "bun:test";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { machineMemory } from "../../../../src/io/process/machine-memory.ts";
import { RespClient } from "../../../support/clients/resp-client.ts";
import { useExecutable } from "../../../support/cluster/cluster.ts";
import { firstOf } from "../../../support/run/effort.ts";
import { missingNeed, unless } from "../../../support/run/needs.ts";
import { freePorts } from "../../../support/run/ports.ts";
import { MIB, machineOf, peakBytes } from "../../../support/servers/peak-memory.ts";
import {
  atollCommand,
  type ServerOptions,
  spawnServer,
  startServer,
  until,
} from "../../../support/servers/server.ts";

const machine = machineMemory({ warning: console.warn });
/** Gives a server 128 MiB, of which data may use 64. */
const small = machineOf(128);
const value = "v".repeat(MIB / 2);

const cleanUps: (() => unknown)[] = [];
afterEach(async () => {
  for (const cleanUp of cleanUps.splice(0).reverse()) await cleanUp();
});

async function start({ args = [], ...options }: ServerOptions) {
  const quiet = ["--save", "", "--enable-debug-command", "yes"];
  const server = await startServer({ ...options, args: [...quiet, ...args] });
  cleanUps.push(() => server.stop());
  const client = await server.connect();
  cleanUps.push(() => client.close());
  await until(async () => (await info(client, "loading")) === "0", 30_000);
  return { server, client };
}

async function info(client: RespClient, field: string): Promise<string | undefined> {
  return new RegExp(`^${field}:(.*)\r`, "m").exec(String(await client.call("INFO")))?.[1];
}

/** Stores up to `count` values. Returns the error that has ended it, if any. */
async function fill(client: RespClient, count: number): Promise<string | undefined> {
  const bytes = Buffer.from(value);
  for (let at = 0; at < count; at++) {
    const reply = await client.call("SET", `k${at}`, bytes);
    if (reply !== "OK") return String(reply);
  }
  return undefined;
}

describe("a machine with 128 MiB", () => {
  test("refuses writes at its ceiling, until maxmemory says otherwise", async () => {
    const { server, client } = await start({ env: small });
    const ceiling = Number(await info(client, "maxmemory"));
    expect(ceiling / MIB).toBeWithin(56, 72);
    expect(await info(client, "maxmemory_source")).toBe(machine.source);
    await server.untilLogged(/This node holds at most \d\d\.\d\dM, because the .* for \d+ servers/);
    expect(await fill(client, 200)).toContain("OOM command not allowed");
    expect(Number(await info(client, "used_memory")) - ceiling).toBeWithin(-2 * MIB, 2 * MIB);
    await server.untilLogged(/Memory is \d+% full: .* writes are refused\. Set maxmemory/);
    expect(await client.call("GET", "k0")).toBe(value);
    await client.must("CONFIG", "SET", "maxmemory", "200mb");
    expect(await fill(client, 200)).toBeUndefined();
    expect(await info(client, "maxmemory_source")).toBe("maxmemory");
  });

  test("evicts by the policy, and no single command or script takes more than there is", async () => {
    const { server, client } = await start({ env: small });
    expect(String(await client.call("SETRANGE", "big", `${200 * MIB}`, "x"))).toContain("OOM");
    await client.must("CONFIG", "SET", "maxmemory-policy", "allkeys-lru");
    expect(await fill(client, 400)).toBeUndefined();
    expect(Number(await client.call("DBSIZE"))).toBeWithin(100, 145);
    const greedy = "local t = {} for i = 1, 200 do t[i] = ARGV[1] .. i end";
    expect(String(await client.call("EVAL", greedy, "0", value))).toContain("not enough memory");
    expect(peakBytes(server.pid) / MIB).toBeLessThan(250);
  });

  test("a reply in the spare region survives a change of the limit", async () => {
    const { client } = await start({ env: small });
    await client.must("SETRANGE", "big", `${12 * MIB}`, "x");
    await fill(client, 200);
    const replies = await client.pipeline([
      ["MULTI"],
      ["GET", "big"],
      ["CONFIG", "SET", "maxmemory", "1gb"],
      ["SETRANGE", "other", 40 * MIB, "y"],
      ["EXEC"],
    ]);
    expect((replies[4] as string[])[0] === `${"\0".repeat(12 * MIB)}x`).toBe(true);
  });

  test.each(firstOf(1, ["no", "yes"]))(
    "loads a larger file whole, with appendonly %s",
    async (appendonly) => {
      const args = ["--appendonly", appendonly, "--appendfsync", "no"];
      const first = await start({ args });
      await first.client.must("DEBUG", "POPULATE", "200", "key", `${MIB / 2}`);
      await first.client.must(appendonly === "yes" ? "BGREWRITEAOF" : "SAVE");
      await until(
        async () => (await info(first.client, "aof_rewrite_in_progress")) === "0",
        30_000,
      );
      await first.server.signal("SIGTERM");

      const policy = ["--maxmemory-policy", "allkeys-lru"];
      const { directory } = first.server;
      const { server, client } = await start({ env: small, directory, args: [...args, ...policy] });
      await server.untilLogged(/Memory is \d+% full/);
      expect(await client.call("GET", "key:0")).toHaveLength(MIB / 2);
      expect(await client.call("DBSIZE")).toBe(200);
      await client.must("CONFIG", "SET", "maxmemory-policy", "noeviction");
      expect(String(await client.call("SET", "k", "v"))).toContain("OOM");
      await client.must("CONFIG", "SET", "maxmemory-policy", "allkeys-lru");
      await client.must("SET", "k", "v");
      await until(async () => Number(await client.call("DBSIZE")) < 145);
      expect(Number(await client.call("DBSIZE"))).toBeGreaterThan(100);
    },
  );

  test("as a replica, stores all that its primary has, and keeps it when it takes over", async () => {
    const primary = await start({ args: ["--repl-diskless-sync-delay", "0"] });
    const args = ["--replicaof", "127.0.0.1", String(primary.server.port)];
    const { client } = await start({ env: small, args });
    await until(async () => (await info(client, "master_link_status")) === "up", 30_000);
    for (let at = 0; at < 10; at++)
      await primary.client.must("SETRANGE", `k${at}`, "10000000", "x");
    await until(async () => (await client.call("DBSIZE")) === 10, 30_000);
    expect(await info(primary.client, "sync_full")).toBe("1");
    await client.must("REPLICAOF", "NO", "ONE");
    expect(await client.call("GET", "k9")).toHaveLength(10_000_001);
    expect(String(await client.call("SET", "k", "v"))).toContain("OOM");
  });
});

test("atoll up divides its memory among the nodes", async () => {
  const directory = mkdtempSync(join(tmpdir(), "atoll-test-"));
  const port = freePorts(3);
  const env = { ...process.env, ATOLL_MEMORY_SHARES: String(Math.ceil(machine.bytes / 2 ** 31)) };
  const run = (...words: string[]): Promise<number> =>
    Bun.spawn([...atollCommand(), ...words, "--dir", directory], { env, stdout: "ignore" }).exited;
  cleanUps.push(
    () => rmSync(directory, { recursive: true }),
    () => run("down"),
  );
  expect(await run("up", "--nodes", "3", "--replicas", "0", "--port", `${port}`, "--detach")).toBe(
    0,
  );
  const client = await RespClient.connect({ port: port + 2 });
  cleanUps.push(() => client.close());
  const share = machine.bytes / Number(env.ATOLL_MEMORY_SHARES) / 3;
  expect(Number(await info(client, "maxmemory"))).toBeWithin(0.6 * share, 0.7 * share);
});

test("a wrong ATOLL_MEMORY_SHARES is reported", async () => {
  const { server } = await start({ env: { ATOLL_MEMORY_SHARES: "half" } });
  await server.untilLogged("ATOLL_MEMORY_SHARES is ignored");
});

test.each(firstOf(1, ["d", "v"]))(
  "ulimit -%s 524288 is named, and a writer learns why it fails",
  async (kind) => {
    const wrapper = ["sh", "-c", `ulimit -${kind} 524288 && exec "$@"`, "sh"];
    const { server, client } = await start({ wrapper });
    const limit = `ulimit -${kind} \\(Limit\\w+ in systemd\\) allows 512.00M`;
    await server.untilLogged(new RegExp(`WARNING: ${limit}, which leaves no room to compile`));
    await server.untilLogged(new RegExp(`This node holds at most .*, because ${limit}`));
    expect(server.log).not.toContain("MemoryDenyWriteExecute");
    expect(await info(client, "maxmemory_source")).toBe(`ulimit-${kind}`);
    // With an arena for each thread, the first script may find no addresses for its thread's stack.
    const environment = readFileSync(`/proc/${server.process.pid}/environ`, "latin1").split("\0");
    expect(environment.includes("MALLOC_ARENA_MAX=1")).toBe(kind === "v");
    expect(await fill(client, 1000)).toContain("OOM command not allowed");
    expect(await client.call("GET", "k0")).toBe(value);
    expect(await client.call("EVAL", "return 1", "0")).toBe(1);

    // It reads only after it has sent everything.
    const writer = Bun.spawn(
      [...atollCommand(), "cli", "-p", `${server.port}`, "-x", "SET", "big"],
      {
        stdin: Buffer.alloc(40 * MIB, "v"),
      },
    );
    expect(await writer.stdout.text()).toContain("OOM not enough memory to receive the command");
    await server.untilLogged("Closing client whose command does not fit into memory");
    expect(await client.call("PING")).toBe("PONG");
  },
);

const preload = join(import.meta.dir, "refusing-runtime.ts");

test("without memory for the engine, the start ends with the name of the limit", async () => {
  const wrapper = ["sh", "-c", 'ulimit -v 8388608 && exec "$@"', "sh"];
  const server = await spawnServer({ wrapper, preload, env: { REFUSED: "engine" } });
  cleanUps.push(() => server.stop());
  expect(await server.process.exited).toBe(1);
  await server.untilLogged(
    "Memory has run out, because ulimit -v (LimitAS in systemd) allows 8.00G",
  );
  expect(server.log).not.toContain("BUG REPORT");
});

test("without memory for Lua, scripts and functions get an error", async () => {
  const { client } = await start({ preload });
  for (const command of [
    ["EVAL", "return 1", "0"],
    ["FUNCTION", "LOAD", "#!lua name=a\nredis.register_function('f', function() end)"],
  ]) {
    expect(String(await client.call(...command))).toContain("not enough memory to start Lua");
  }
});

const privately = ["unshare", "--mount", "sh", "-ec"];
const testWithMounts = unless(
  missingNeed({
    probe: {
      command: [...privately, "mount --bind /dev/null /proc/meminfo"],
      what: "mounts of its own",
    },
  }),
  test.each([232, 480]),
);

// `ulimit -d` counts the same addresses as the kernel does in that mode.
testWithMounts(
  "with vm.overcommit_memory=2 and a CommitLimit of %d MiB, a full server still works",
  async (limit) => {
    // The sources need more than the executable.
    await useExecutable();
    const folder = mkdtempSync(join(tmpdir(), "atoll-commit-"));
    cleanUps.push(() => rmSync(folder, { recursive: true }));
    const script = `echo 2 > ${folder}/mode; mount --bind ${folder}/mode /proc/sys/vm/overcommit_memory
    sed 's/^CommitLimit:.*/CommitLimit: ${limit * 1024} kB/; s/^Committed_AS:.*/Committed_AS: 150000 kB/' /proc/meminfo > ${folder}/info; mount --bind ${folder}/info /proc/meminfo
    ulimit -d ${limit * 1024 + 4}; exec "$@"`;
    const { server, client } = await start({ wrapper: [...privately, script, "sh"] });
    await server.untilLogged(
      `because vm.overcommit_memory=2 allows all programs together ${limit}.00M`,
    );
    expect(server.log).not.toContain("compile code");
    expect(await info(client, "maxmemory_source")).toBe("overcommit");
    expect(Number(await info(client, "maxmemory"))).toBeLessThan((limit / 3) * MIB);
    expect(await fill(client, 1000)).toContain("OOM");
    // The writer is closed if its last command could not even be received.
    const other = await server.connect();
    cleanUps.push(() => other.close());
    expect([await other.call("EVAL", "return 1", 0), await other.call("SAVE")]).toEqual([1, "OK"]);
  },
);
