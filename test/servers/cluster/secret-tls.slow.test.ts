/** `cluster-secret-tls` on nodes without a box. */
import { afterAll, afterEach, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { authorityOf } from "../../../src/secret/authority.ts";
import { newSecretText, Secret } from "../../../src/secret/secret.ts";
import { RespClient } from "../../support/clients/resp-client.ts";
import { startServer, type TestServer, until } from "../../support/servers/server.ts";
import { TestAuthority } from "../../support/servers/tls.ts";

const own = new TestAuthority();
const secret = newSecretText();
const file = own.path("site.key");
writeFileSync(file, secret, { mode: 0o600 });
const ca = authorityOf(new Secret(secret)).cert;
const servers: TestServer[] = [];
afterEach(() => Promise.all(servers.splice(0).map((server) => server.stop())));
afterAll(() => own.remove());

async function start(mode: string, more: string[] = [], env = {}) {
  const args = [
    "--cluster-bus-secret-file",
    file,
    "--cluster-secret-tls",
    mode,
    "--repl-diskless-sync-delay",
    "0",
    ...more,
  ];
  const server = await startServer({ cluster: true, args, env });
  servers.push(server);
  const client = await server.connect();
  const says = (text: string, ...words) =>
    until(
      async () => String(await client.call(...words)).includes(text),
      30_000,
      () => `${text}\n${server.log}`,
    );
  return { server, client, says, port: server.port };
}

async function pair(primary, replica): Promise<void> {
  await primary.client.must("CLUSTER", "ADDSLOTSRANGE", 0, 16383);
  await replica.client.must("CLUSTER", "MEET", "127.0.0.1", primary.port);
  await replica.says("OK", "CLUSTER", "REPLICATE", await primary.client.must("CLUSTER", "MYID"));
  await replica.says("master_link_status:up", "INFO");
  await primary.says("OK", "SET", "k", "v");
}

/** Returns the reply to PING with full verification, or the code of the error. */
function ping(port: number, options: object): Promise<string> {
  return new Promise((resolve) => {
    const socket = process
      .getBuiltinModule("node:tls")
      .connect({ host: "127.0.0.1", port, ...options }, () => socket.write("PING\r\n"));
    socket.on("error", ({ code }) => resolve(code));
    socket.on("data", (reply) => {
      resolve(String(reply).trim());
      socket.destroy();
    });
  });
}

test.each(["openssl", "built-in"])(
  "links that begin with accept are encrypted, and outlast the switch (%s)",
  async (ATOLL_TLS) => {
    const primary = await start("accept", [], { ATOLL_TLS });
    const replica = await start("accept", [], { ATOLL_TLS });
    await pair(primary, replica);
    await primary.says("links_encrypted:2", "CLUSTER", "INFO");
    await primary.says("slave", "CLUSTER", "NODES");
    for (const { client } of [primary, replica])
      await client.must("CONFIG", "SET", "cluster-secret-tls", "yes");
    expect(
      await primary.client.pipeline([
        ["SET", "k", "w"],
        ["WAIT", 1, 0],
      ]),
    ).toEqual(["OK", 1]);
    expect(await primary.client.must("INFO")).toContain("sync_partial_ok:0");
    // A handshake tells that a node is a replica, but only its next message says whose.
    await primary.says(`slave ${await primary.client.must("CLUSTER", "MYID")}`, "CLUSTER", "NODES");
    expect(String(await primary.client.must("CLUSTER", "SHARDS"))).toContain(
      `tls-port,${replica.port}`,
    );

    await replica.client.pipeline([
      ["SUBSCRIBE", "c"],
      ["SSUBSCRIBE", "c"],
    ]);
    const sizes = [0, 5, 5, 5, 70_000, 70_000, 70_000, 5, 400_000, 5, ...Array(300).fill(9)];
    const sent = sizes.map((size, at) => [
      at % 50 > 47 ? "SPUBLISH" : "PUBLISH",
      "c",
      `${at}`.padEnd(size),
    ]);
    await primary.client.pipeline(sent);
    for (const [name, , text] of sent)
      expect(await replica.client.next()).toEqual([
        name === "PUBLISH" ? "message" : "smessage",
        "c",
        text,
      ]);
  },
);

test("accept follows a node without TLS, and yes ends that", async () => {
  const primary = await start("no");
  const replica = await start("accept");
  await pair(primary, replica);
  await replica.client.must("CONFIG", "SET", "cluster-secret-tls", "yes");
  await replica.says("master_link_status:down", "INFO");
  await replica.server.untilLogged("does not encrypt its links", 30_000);
});

test("the certificate has the address that is used, and added names", async () => {
  const { port, client } = await start("yes");
  expect(await ping(port, { ca, host: "127.0.0.9" })).toBe("+PONG");
  expect(await ping(port, { ca, servername: "db.example" })).toBe("ERR_TLS_CERT_ALTNAME_INVALID");
  await client.must("CONFIG", "SET", "cluster-tls-names", "db.example 192.0.2.1");
  expect(await ping(port, { ca, servername: "db.example" })).toBe("+PONG");
});

test("clients get the operator's certificate, and nodes that of the secret", async () => {
  const primary = await start("yes", own.serverArguments);
  await pair(primary, await start("yes"));
  expect(await ping(primary.port, { ca: own.ca.cert })).toBe("+PONG");
});

test("the operator's algorithms do not apply between nodes", async () => {
  const rsaOnly = ["--tls-protocols", "TLSv1.2", "--tls-ciphers", "ECDHE-RSA-AES256-GCM-SHA384"];
  const primary = await start("yes", rsaOnly);
  await pair(primary, await start("yes", rsaOnly));
  expect(await ping(primary.port, { ca })).not.toBe("+PONG");
});

test("MIGRATE still reaches a server outside of the cluster", async () => {
  const node = await start("yes");
  const outside = await startServer();
  servers.push(outside);
  await node.client.must("CLUSTER", "ADDSLOTSRANGE", 0, 16383);
  await node.says("OK", "SET", "k", "v");
  // The login of the nodes goes only to whoever proves the secret.
  expect(
    await node.client.rawCall(
      "MIGRATE",
      "127.0.0.1",
      outside.port,
      "k",
      0,
      300,
      "AUTH2",
      "atoll-node",
      "x",
    ),
  ).toStartWith("-IOERR");
  expect(await (await outside.connect()).must("INFO", "commandstats")).not.toContain(
    "cmdstat_auth",
  );
  expect(await node.client.must("MIGRATE", "127.0.0.1", outside.port, "k", 0, 30_000)).toBe("OK");
});

test("a connection that has sent nothing counts, and times out", async () => {
  const { port, client, says } = await start("yes");
  await says("connected_clients:1", "INFO");
  const silent = await RespClient.connect({ port });
  await says("connected_clients:2", "INFO");
  await client.must("CONFIG", "SET", "timeout", 1);
  await silent.untilClosed(30_000);
});
