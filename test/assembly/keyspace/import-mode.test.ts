import { expect, test } from "bun:test";
import { linkClient, wholeNode } from "../../support/servers/bare-node.ts";
import { untilCronRuns } from "../../support/servers/barriers.ts";
import { startServer, until } from "../../support/servers/server.ts";

/** Returns the source of an import and another client. Line ends of replies become spaces. */
function importing() {
  const node = wholeNode();
  const [source, other] = [linkClient(node), linkClient(node)].map(
    ({ say }) =>
      (...lines: string[]) =>
        say(lines.join("\r\n")).replaceAll("\r\n", " ").trimEnd(),
  );
  expect(source!("CLIENT IMPORT-SOURCE ON")).toBe("-ERR Server is not in import mode");
  expect(source!("CONFIG SET import-mode yes", "CLIENT IMPORT-SOURCE ON")).toBe("+OK +OK");
  return { source: source!, other: other! };
}

test.each([
  "SET k 1 PXAT 5",
  "PEXPIREAT k 5",
  "PEXPIREAT k -1",
  "GETEX k PXAT 5",
  "MSETEX 1 k 1 PXAT 5",
])("after %s only the source sees the key, and can keep it", (command) => {
  const { source, other } = importing();
  source("SET k 1", command);
  expect(other("GET k", "KEYS *", "SCAN 0")).toBe("$-1 *0 *2 $1 0 *0");
  expect(source("KEYS *", "SCAN 0", "INCR k")).toBe("*1 $1 k *2 $1 0 *1 $1 k :2");
  expect(source(`EVAL "return redis.call('PERSIST', 'k')" 0`)).toBe(":1");
  expect(other("GET k")).toBe("$1 2");
});

test("fields of a hash are kept in the same way", () => {
  const { source, other } = importing();
  source("HSET h f 1", "HPEXPIREAT h 5 FIELDS 1 f");
  expect(other("HGET h f", "HGETALL h")).toBe("$-1 *0");
  expect(source("HPERSIST h FIELDS 1 f")).toBe("*1 :1");
  expect(other("HGET h f")).toBe("$1 1");
});

test("full memory refuses writes, and evicts only after the import", () => {
  const { source, other } = importing();
  expect(other("CLIENT LIST FLAGS I")).toContain("id=1 ");
  source("SET k 1", "CONFIG SET maxmemory-policy allkeys-random maxmemory 1");
  expect(source("SET j 1", "DBSIZE")).toMatch(/^-OOM .* :1$/);
  expect(source("CONFIG SET import-mode no", "DBSIZE")).toBe("+OK :0");
});

test("expired keys stay over runs of the cron and a reload, until the mode ends", async () => {
  const server = await startServer({
    args: ["--import-mode", "yes", "--hz", "500", "--enable-debug-command", "yes"],
  });
  try {
    const client = await server.connect();
    await client.must("CLIENT", "IMPORT-SOURCE", "ON");
    await client.must("SET", "k", 1, "PXAT", 5);
    await client.must("DEBUG", "RELOAD");
    await untilCronRuns(client, 3);
    expect(await client.call("GET", "k")).toBe("1");
    await client.must("CONFIG", "SET", "import-mode", "no");
    await until(async () => (await client.call("DBSIZE")) === 0);
  } finally {
    await server.stop();
  }
});
