/** What the clients of Redis 8 and Valkey 9 have beyond that of Redis 7.0, and keys with a password. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { createPrivateKey } from "node:crypto";
import { writeFileSync } from "node:fs";
import { Output } from "../../../../src/cli/client/output.ts";
import { parseOptions } from "../../../../src/cli/client/parse-options.ts";
import { parseUri } from "../../../../src/cli/client/uri.ts";
import { clusterArguments } from "../../../../src/cli/cluster/short-options.ts";
import { runAtollAs } from "../../../support/clients.ts";
import { useExecutable } from "../../../support/cluster/cluster.ts";
import { freePort } from "../../../support/ports.ts";
import type { RespClient } from "../../../support/resp-client.ts";
import { atollCommand, startServer, type TestServer, until } from "../../../support/server.ts";
import { TestAuthority } from "../../../support/tls.ts";

beforeAll(useExecutable, 120_000);

test.each([
  ["redis://host:7000?timeout=5", { host: "host", port: 7000, timeoutMs: 5000 }],
  ["redis://host?db=3&password=a%26b#x", { host: "host", database: 3, password: "a&b" }],
  ["valkey://[::1]:7000/2?db=3", { host: "::1", port: 7000, database: 2 }],
  ["redis://[::1]", { host: "::1" }],
  ["redis://::1:7000", { host: "::1", port: 7000 }],
  ["valkeys://:a?b/c@host", { tls: true, host: "host", password: "a?b/c" }],
  ["redis://host?pool=2", { host: "host", warning: expect.stringContaining("pool") }],
  ["redis://host:70x", "Invalid port in the URI"],
  ["redis://host?db=x", "Invalid database in the URI"],
  ["redis://ann:p@ss@host", expect.stringContaining("%40")],
])("the URI %s", (uri, expected) => {
  expect(parseUri(uri)).toEqual(expected);
});

test("the cluster manager takes Valkey's names of options", () => {
  const parse = (words: string[]) => parseOptions(words, new Output(), { help: "", version: "" });
  const names =
    "replica only-primaries use-empty-primaries fix-with-unreachable-primaries primary-id";
  const given = (prefix: string): string[] => [
    "h:1",
    ...names.split(" ").map((name) => prefix + name),
    "id",
  ];
  for (const words of [
    ["--cluster", "fix", ...given("--cluster-")],
    clusterArguments(["fix", ...given("--")]),
  ]) {
    expect([...parse(words).cluster!.options.keys()].join(" ")).toBe(
      "slave only-masters use-empty-masters fix-with-unreachable-masters master-id",
    );
  }
  const call = parse(clusterArguments("call -n 0 h:1 incrby key -4".split(" ")));
  expect(call.cluster?.args).toEqual(["h:1", "incrby", "key", "-4"]);
});

describe("with a server", () => {
  let server: TestServer;
  let client: RespClient;
  const cli = (line: string, env: Record<string, string> = { VALKEYCLI_AUTH: "secret" }) =>
    runAtollAs("valkey-cli", ["-p", String(server.port), ...line.split(" ")], { env });

  beforeAll(async () => {
    server = await startServer({
      args: ["--requirepass", "secret", "--maxmemory-policy", "allkeys-lfu"],
    });
    client = await server.connect();
    await client.call("AUTH", "secret");
    await client.call("MSET", "small", "x", "large", "x".repeat(3000), "medium", "x".repeat(500));
    await client.call("RPUSH", "list", "a", "b", "c");
  });
  afterAll(async () => {
    client.close();
    await server.stop();
  });

  test("valkey-cli prefers its own variable, and takes that of Redis", async () => {
    for (const env of [
      { VALKEYCLI_AUTH: "secret", REDISCLI_AUTH: "x" },
      { REDISCLI_AUTH: "secret" },
    ]) {
      expect(await cli("-h 127.0.0.1 ping", env)).toEqual({
        code: 0,
        output: "PONG\n",
        errors: "",
      });
    }
  });

  test("-4, -6, --name and --mptcp", async () => {
    expect((await cli("-4 -h localhost --name ann client info")).output).toMatch(
      / addr=127\.0\.0\.1:.* name=ann /,
    );
    // A preference does not exclude the other kind of address.
    expect((await cli("-6 -h 127.0.0.1 ping")).output).toBe("PONG\n");
    expect(await cli("-4 -6 ping")).toMatchObject({ code: 1, output: "" });
    expect(await cli("--mptcp ping")).toMatchObject({
      output: "PONG\n",
      errors: expect.stringContaining("plain TCP"),
    });
  });

  test("--hotkeys-count", async () => {
    expect((await cli("--hotkeys-count 2")).output.match(/^hot key found/gm)).toHaveLength(2);
  });

  test("--keystats, --top and --cursor", async () => {
    const { output } = await cli("--keystats --top 2");
    expect(output).toContain("Keys sampled: 4\n");
    expect(output).toMatch(/sizes ---\n {2}1 .* string +"large"\n {2}2 .* string +"medium"\n\n/);
    expect(output).toContain('list       "list" has 3 items\n');
    expect(output).toMatch(/^ +4B +25\.00% +1\n +5B +75\.00% +3\n +6B +100\.00% +4\n/m);
    expect(output).toMatch(/^string +3 +75\.00% .* 3\.42K +1167\.00$/m);
    for (let index = 0; index < 100; index++) await client.call("SET", index, index);
    const [cursor, seen] = (await client.call("SCAN", 0)) as [string, string[]];
    expect((await cli(`--keystats --cursor ${cursor}`)).output).toContain(
      `Keys sampled: ${104 - seen.length}\n`,
    );
  });

  test("valkey-benchmark with --seed uses the same keys again", async () => {
    const line = `-p ${server.port} -a secret -q -n 20 -c 1 -r 1000000 --seed 7 -- sadd seeded __rand_int__`;
    for (const _ of [1, 2]) await runAtollAs("valkey-benchmark", line.split(" "));
    expect(await client.call("SCARD", "seeded")).toBe(20);
  });
});

describe("a key with a password", () => {
  const authority = new TestAuthority();
  let server: TestServer;
  const command = (tool: string, ...args: string[]): string[] => [
    ...[...atollCommand(), tool, ...authority.toolArguments, "-p", String(server.port), ...args],
  ];

  beforeAll(async () => {
    const protection = { cipher: "aes-128-cbc", passphrase: "sésame" };
    const key = createPrivateKey(authority.client.key).export({
      type: "pkcs8",
      format: "pem",
      ...protection,
    });
    writeFileSync(authority.path("client.key"), key);
    const port = freePort();
    const address = { host: "127.0.0.1", port, tls: authority.clientOptions };
    server = await startServer({ port, address, args: authority.serverArguments });
  });
  afterAll(async () => {
    await server.stop();
    authority.remove();
  });

  test("is asked for on a terminal, and not shown", async () => {
    let screen = "";
    const child = Bun.spawn(command("cli", "ping"), {
      terminal: {
        data: (_, bytes) => {
          screen += Buffer.from(bytes).toString();
        },
      },
    });
    await until(
      () => screen.includes("pass phrase"),
      20_000,
      () => screen,
    );
    child.terminal?.write("sésamé\x7fe\r");
    await until(
      () => screen.includes("PONG"),
      20_000,
      () => screen,
    );
    expect(screen).not.toContain("sam");
    expect(await child.exited).toBe(0);
  }, 60_000);

  test("is the first line of the input if there is no terminal", async () => {
    const run = async (input: string, words: string[]): Promise<string> => {
      const child = Bun.spawn(words, { stdin: Buffer.from(input), stderr: "pipe", detached: true });
      return `${await child.stdout.text()}${await child.stderr.text()}${await child.exited}`;
    };
    expect(await run("sésame\necho rest\n", command("cli"))).toBe("rest\n0");
    expect(await run("sésame\n", command("ping"))).toBe("PONG\n0");
    expect(await run("wrong\n", command("cli", "ping"))).toMatch(/client\.key.*\n1$/);
  });
});
