/** Tests that small requests with huge replies cannot exhaust the memory of a real server process. */
import { afterEach, expect, test } from "bun:test";
import { encodeCommand, ReplyError } from "../../support/clients/resp-client.ts";
import { orSoak } from "../../support/run/effort.ts";
import { largeReplies } from "../../support/samples/large-replies.ts";
import { settle } from "../../support/servers/barriers.ts";
import { MIB, machineOf, watchPeak } from "../../support/servers/peak-memory.ts";
import { type ServerOptions, startServer, type TestServer } from "../../support/servers/server.ts";

let server: TestServer;
afterEach(() => server.stop());

async function start(options: ServerOptions = {}) {
  server = await startServer({ ...options, args: ["--save", "", ...(options.args ?? [])] });
  const admin = await server.connect({ binary: true });
  await admin.must("SETRANGE", "big", 10 * MIB - 1, "x");
  return admin;
}

async function silentClients(count: number, first: string[], ...commands: string[][]) {
  const clients = await Promise.all(
    Array.from({ length: count }, () => server.connect({ binary: true })),
  );
  for (const client of clients) {
    await client.must(...first);
    client.pause();
    client.send(Buffer.concat(commands.map(encodeCommand)));
  }
  return clients;
}

test("every large reply ends at the output limit, and the server goes on", async () => {
  const admin = await start({ args: ["--client-output-buffer-limit", "normal 4mb 0 0"] });
  for (const { name, prepare, ask, isOfData } of largeReplies) {
    const megabytes = isOfData ? 10 : 600;
    for (const command of [["FLUSHALL"], ...prepare(megabytes)]) await admin.must(...command);
    const growth = watchPeak(server.pid);
    const client = await server.connect();
    client.send(Buffer.concat(ask(megabytes).map(encodeCommand)));
    await client.untilClosed(30_000);
    expect(growth(), name).toBeLessThan(80);
  }
});

test("a long reply is held once, and arrives whole", async () => {
  const admin = await start();
  const value = Buffer.alloc(MIB, "0123456789abc");
  await admin.must("SET", "v", value);
  const growth = watchPeak(server.pid);
  await silentClients(1, ["PING"], ["MGET", ...Array(20).fill("big")]);
  await settle(admin);
  expect(growth()).toBeLessThan(280);
  const values = (await admin.call("MGET", ...Array(20).fill("v"))) as Buffer[];
  expect(values.map((each) => value.equals(each))).toEqual(Array(20).fill(true));
});

test.each([[[]], [["--maxmemory", "50mb"]]])(
  "unread replies stay within a small machine: %j",
  async (args) => {
    const admin = await start({ env: machineOf(128), args });
    const growth = watchPeak(server.pid);
    const clients = await silentClients(40, ["PING"], ["MGET", "big", "big"]);
    await settle(admin);
    expect(growth()).toBeLessThan(110);
    const outcomes = new Set();
    for (const client of clients) {
      client.resume();
      const reply = await client.next();
      outcomes.add(reply instanceof ReplyError ? reply.message.slice(0, 26) : "whole");
    }
    expect(outcomes).toEqual(new Set(["whole", "OOM the reply is too large"]));
    expect(await admin.call("GET", "big")).toHaveLength(10 * MIB);
  },
);

test("a reply of the host stays within a small machine, with its copies", async () => {
  const admin = await start({ env: machineOf(128) });
  const growth = watchPeak(server.pid);
  const reply = await admin.call("COMMAND", "DOCS", ...Array(20_000).fill("cluster"));
  expect(String(reply)).toContain("OOM the reply is too large");
  expect(growth()).toBeLessThan(110);
});

test("pipelines wait for their readers when memory is short, and lose nothing", async () => {
  const admin = await start({ env: machineOf(128) });
  const clients = await silentClients(
    10,
    ["PING"],
    ...Array(250).fill(["GETRANGE", "big", "0", "99999"]),
  );
  for (let round = 0; round < 100; round++) await settle(admin);
  for (const client of clients) {
    client.resume();
    for (let count = 0; count < 250; count++) expect(await client.next()).toHaveLength(100_000);
  }
});

test("subscribers that do not read are closed before they fill a small machine", async () => {
  const admin = await start({ env: machineOf(128) });
  await silentClients(40, ["SUBSCRIBE", "news"]);
  const growth = watchPeak(server.pid);
  for (let count = 0; count < 2500; count++)
    await admin.must("PUBLISH", "news", Buffer.alloc(10_000));
  await server.untilLogged("Closing the client with the largest buffers");
  expect(growth()).toBeLessThan(130);
});

test("scripts that are all different leave no garbage", async () => {
  const admin = await start();
  const run = async (from: number, to: number) => {
    for (let first = from; first < to; first += 1000)
      await admin.pipeline(
        Array.from({ length: 1000 }, (_, at) => ["EVAL", `return ${first + at}`, 0]),
      );
  };
  await run(0, 30_000);
  const growth = watchPeak(server.pid);
  await run(30_000, 400_000);
  expect(growth()).toBeLessThan(40);
}, 120_000);

test.each([
  [40, MIB, "whole"],
  [40_000, 1000, "whole"],
  [200, MIB, "cut"],
  [100_000, 1000, "cut"],
])(
  "a transaction with %d reads of %d bytes on a small machine is %s",
  async (count, size, outcome) => {
    const admin = await start({ env: machineOf(128) });
    const job = Buffer.alloc(100_000, "j");
    await admin.pipeline([
      ["DEL", "big"],
      ["SET", "v", Buffer.alloc(size)],
      ["RPUSH", "jobs", job],
    ]);
    const rest = [["INCR", "n"], ["CLIENT", "GETNAME"], ["LPOP", "jobs"], ["EXEC"]];
    // After its first change, a transaction must run to its end.
    const first = [["MULTI"], ["SET", "begun", 1]];
    const replies = (
      await admin.pipeline([...first, ...Array(count).fill(["GET", "v"]), ...rest])
    ).at(-1) as unknown[];
    expect(replies.shift()).toBe("OK");
    expect(replies.splice(count)).toEqual([1, null, job]);
    const kinds = replies.map((it) =>
      it instanceof ReplyError ? it.message.slice(0, 3) : it.length,
    );
    expect([...new Set(kinds)]).toEqual(outcome === "whole" ? [size] : [size, "OOM"]);
    expect(await admin.call("INCR", "n")).toBe(2);
  },
);

test("a script that publishes much stays within a small machine", async () => {
  const admin = await start({ env: machineOf(128) });
  await silentClients(1, ["SUBSCRIBE", "news"]);
  const growth = watchPeak(server.pid);
  const script = `for i = 1, ${orSoak(250, 600)} do redis.call('PUBLISH', 'news', ARGV[1]) end`;
  await admin.must("EVAL", script, 0, Buffer.alloc(MIB));
  expect(growth()).toBeLessThan(90);
});

test.each(["SUBSCRIBE", "GET"])("long names in %s stay within a small machine", async (command) => {
  const admin = await start({ env: machineOf(128) });
  const receiver = await server.connect({ binary: true });
  await admin.must("CLIENT", "TRACKING", "ON", "REDIRECT", await receiver.must("CLIENT", "ID"));
  await receiver.must("SUBSCRIBE", "__redis__:invalidate");
  // Together the names are larger than the machine.
  const nameCount = orSoak(150, 300);
  for (let count = 0; count < nameCount; count++) receiver.next().catch(() => {});
  const growth = watchPeak(server.pid);
  let last: unknown;
  const name = Buffer.alloc(MIB, " ");
  for (let count = 0; count < nameCount; count++) {
    name.write(`${count}`);
    last = await admin.call(command, name);
  }
  expect(growth()).toBeLessThan(90);
  if (command === "SUBSCRIBE") {
    expect(String(last)).toContain("OOM there is not enough memory for more subscriptions");
    expect(await admin.call(command, "0".padEnd(MIB))).toHaveLength(3);
    await admin.must("RESET");
    expect(await admin.call(command, "x".repeat(MIB))).toHaveLength(3);
  }
});

test("very many keys can be watched, each of them once", async () => {
  // With so many, a search of all earlier keys for each new one would outlast the timeout.
  const parts = orSoak(30, 50);
  const admin = await start();
  for (let part = 0; part <= parts; part++)
    await admin.must(
      "WATCH",
      ...Array.from({ length: 20_000 }, (_, at) => `${part % parts}:${at}`),
    );
  expect(Buffer.from(await admin.must("CLIENT", "INFO")).toString()).toContain(
    ` watch=${parts * 20_000} `,
  );
});

test("SPOP in a transaction replies all that it removes, also when memory is full", async () => {
  const admin = await start({ env: machineOf(128) });
  for (let part = 0; ; part++) {
    const members = Array.from({ length: 500 }, (_, at) => `${part}:${at}`.padEnd(1000));
    if ((await admin.call("SADD", "jobs", ...members)) instanceof ReplyError) break;
  }
  const count = (await admin.must("SCARD", "jobs")) as number;
  const [, , [popped]] = await admin.pipeline([
    ["MULTI"],
    ["SPOP", "jobs", Math.floor(0.7 * count)],
    ["EXEC"],
  ]);
  expect(await admin.must("SCARD", "jobs")).toBe(count - (popped.length ?? 0));
});
