/** `maxmemory-clients` and CLIENT NO-EVICT. */
import { beforeEach, expect, test } from "bun:test";
import { encodeCommand, type RespClient } from "../../../support/clients/resp-client.ts";
import { until } from "../../../support/servers/server.ts";
import { Shared } from "../../../support/servers/shared-server.ts";

const shared = new Shared({ args: ["--save", ""] });
const limit = (value: string) => shared.client.must("CONFIG", "SET", "maxmemory-clients", value);
const evicted = async (): Promise<number> => Number((await shared.info()).get("evicted_clients"));

beforeEach(async () => {
  await shared.call("CLIENT", "KILL", "TYPE", "normal");
  await shared.call("CONFIG", "SET", "maxmemory", 0, "maxmemory-clients", 0);
  await shared.call("CONFIG", "RESETSTAT");
});

/** Returns a client whose open transaction holds this many bytes. */
async function holding(bytes: number, noEvict = "off"): Promise<RespClient> {
  const client = await shared.server.connect();
  await client.pipeline([
    ["CLIENT", "NO-EVICT", noEvict],
    ["MULTI"],
    ["SET", "k", "v".repeat(bytes)],
  ]);
  return client;
}

test("the largest clients are closed, no more than necessary, and none with NO-EVICT", async () => {
  const [small, large, spared] = await Promise.all([
    holding(3e5),
    holding(1e6),
    holding(2e6, "on"),
  ]);
  await limit("3mb");
  await large.untilClosed();
  expect([await small.call("EXEC"), await spared.call("EXEC")]).toEqual([["OK"], ["OK"]]);
  expect(await evicted()).toBe(1);
  await shared.server.untilLogged("Evicting client: id=");
});

test("a percentage follows maxmemory", async () => {
  const client = await holding(1e6);
  await limit("1%");
  expect(await evicted()).toBe(0);
  await shared.call("CONFIG", "SET", "maxmemory", "50mb");
  await client.untilClosed();
});

const names = Array.from({ length: 3000 }, (_, at) => `${at}:`);

test.each([
  ["an announced argument", "*1\r\n$300000\r\n"],
  ["input behind a blocked command", `BLPOP nothing 0\r\n${"PING\r\n".repeat(50_000)}`],
  ["watched keys", encodeCommand(["WATCH", ...names])],
  ["subscriptions", encodeCommand(["SUBSCRIBE", ...names])],
  ["prefixes", `CLIENT TRACKING on BCAST PREFIX ${names.join(" PREFIX ")}\r\n`],
])("a client is closed for %s", async (_, input) => {
  await limit("1");
  const client = await shared.server.connect();
  client.send(input);
  await client.untilClosed(20_000);
  expect(await evicted()).toBe(1);
});

test.each(["MONITOR", "CLIENT TRACKING on BCAST"])(
  "a client that does not read after %s is closed",
  async (line) => {
    await limit("2mb");
    const client = await shared.server.connect();
    await client.pipeline([["HELLO", 3], line.split(" ")]);
    client.pause();
    await until(async () => {
      await shared.call("INCR", "k".repeat(400_000));
      return (await evicted()) === 1;
    }, 30_000);
    client.close();
  },
);

test("a transaction is completed before its client is closed", async () => {
  await shared.call("SETRANGE", "large", 30e6, "x");
  await limit("1mb");
  const client = await shared.server.connect();
  client.pause();
  // A message to the client itself makes the server send the first replies in the middle of EXEC.
  client.send("HELLO 3\nSUBSCRIBE c\nMULTI\nGET large\nPUBLISH c m\nSET last 1\nEXEC\n");
  await until(async () => (await evicted()) === 1, 20_000);
  expect(await shared.call("GET", "last")).toBe("1");
  client.close();
});
