/** What the clients of Redis 8 and Valkey 9 have beyond that of Redis 7.0. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { runAtollAs } from "../../../support/clients/clients.ts";
import type { RespClient } from "../../../support/clients/resp-client.ts";
import { useExecutable } from "../../../support/cluster/cluster.ts";
import { startServer, type TestServer } from "../../../support/servers/server.ts";

beforeAll(useExecutable, 120_000);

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

  test("a database or a count that is no number is 0, with a warning", async () => {
    const errors = (option: string) =>
      `Warning: ${option} needs a number, not 'null'. It is taken as 0.\n`;
    expect(await cli("-n null get small")).toEqual({
      code: 0,
      output: "x\n",
      errors: errors("-n"),
    });
    expect(await cli("-r null ping")).toEqual({ code: 0, output: "", errors: errors("-r") });
  });

  test("a user may have the name --help, and a password with a line break", async () => {
    await client.must("ACL", "SETUSER", "--help", "on", ">two\nlines", "+@all");
    const login = ["--user", "--help", "--askpass-hex"];
    const input = `${Buffer.from("two\nlines").toString("hex")}\n`;
    const words = ["cluster", "info", `127.0.0.1:${server.port}`, ...login];
    const { output, errors } = await runAtollAs("atoll", words, { input });
    expect(output + errors).toContain("is not configured as a cluster node");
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
