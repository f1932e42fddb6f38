/** The Sentinel port of one node, to which the test gives the instructions of a box. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { connect } from "node:tls";
import { wordsOfInstructions } from "../../../src/resp/site-instructions.ts";
import { nodesPassword, nodesUser } from "../../../src/secret/derived.ts";
import { newSecretText } from "../../../src/secret/secret.ts";
import { readSecrets } from "../../../src/secret/secret-file.ts";
import { RespClient } from "../../support/clients/resp-client.ts";
import { freePort } from "../../support/run/ports.ts";
import { startServer, type TestServer, until } from "../../support/servers/server.ts";
import { folders } from "../../support/site/box-folder.ts";

const newFolder = folders();
const port = freePort();
const question = ["SENTINEL", "GET-MASTER-ADDR-BY-NAME", "shop"];
let server: TestServer;
let admin: RespClient;

beforeAll(async () => {
  const secretFile = join(newFolder(), "site.key");
  writeFileSync(secretFile, newSecretText(), { mode: 0o600 });
  const options = `--cluster-enabled yes --cluster-bus-secret-file ${secretFile} --cluster-bus-site site --cluster-secret-users yes
    --cluster-secret-tls yes --cluster-announce-ip 192.0.2.1 --cluster-sentinel-port ${port} --cluster-sentinel-name shop`;
  server = await startServer({ args: options.split(/\s+/) });
  admin = await server.connect();
  const password = nodesPassword(readSecrets(secretFile).secrets, "site");
  await admin.must("AUTH", nodesUser, password);
  await admin.must("CLUSTER", "ADDSLOTSRANGE", 0, 16_383);
  await until(
    async () => `${await admin.must("CLUSTER", "INFO")}`.includes("cluster_state:ok"),
    30_000,
  );
});
afterAll(() => server.stop());

async function ordersFor(plainPort?: number) {
  const id = await admin.must("CLUSTER", "MYID");
  const nodePorts = plainPort ? [{ id, plainPort, sentinelPort: port }] : [];
  const instructions = {
    health: { level: "healthy", causes: [], reason: "" },
    isUnfit: false,
    nodePorts,
  };
  return ["CLUSTER", "KEEPER", "healthy", "", ...wordsOfInstructions(instructions)];
}

const tell = async (plainPort?: number) => admin.must(...(await ordersFor(plainPort)));

async function openPort() {
  await tell(6379);
  const isOpen = async () => {
    const client = await RespClient.connect({ port }).catch(() => undefined);
    client?.close();
    return client !== undefined;
  };
  await until(isOpen, 30_000);
}

test("it refuses connections until it has an address to give, also after a change of bind", async () => {
  await admin.must("CONFIG", "SET", "bind", "127.0.0.1 127.0.0.2");
  await expect(RespClient.connect({ port })).rejects.toThrow();

  // Another program takes the port in the meantime, and later releases it.
  const other = Bun.listen({ hostname: "127.0.0.1", port, socket: { data() {} } });
  await tell(6379);
  await server.untilLogged("Could not create server TCP listening socket", 30_000);
  other.stop();
  await openPort();
});

test("it follows a change of bind, and its certificate suits a proxy at 127.0.0.1", async () => {
  await openPort();
  await admin.must("CONFIG", "SET", "bind", "127.0.0.2");
  await expect(RespClient.connect({ port })).rejects.toThrow();
  const socket = connect({ host: "127.0.0.2", port, rejectUnauthorized: false });
  await once(socket, "secureConnect");
  expect(socket.getPeerCertificate().subjectaltname).toContain("IP Address:127.0.0.1");
  socket.destroy();
  await admin.must("CONFIG", "SET", "bind", "127.0.0.1");
});

test("it answers with and without TLS, keeps the ports of a silent box, and publishes a change", async () => {
  await openPort();
  const clear = await RespClient.connect({ port });
  const secure = await RespClient.connect({ port, tls: { rejectUnauthorized: false } });
  expect(await clear.call(...question)).toEqual(["192.0.2.1", "6379"]);
  await tell();
  expect(await secure.call(...question)).toEqual(["192.0.2.1", "6379"]);
  const subscriber = await RespClient.connect({ port });
  await subscriber.must("PSUBSCRIBE", "*");
  await tell(6380);
  expect((await subscriber.next()).slice(2)).toEqual([
    "+switch-master",
    "shop 192.0.2.1 6379 192.0.2.1 6380",
  ]);
  expect((await subscriber.next()).slice(2)).toEqual(["-sdown", "master shop 192.0.2.1 6380"]);

  // This client was given the old address, and subscribes too late.
  await clear.must("SUBSCRIBE", "+switch-master");
  expect((await clear.next())[2]).toBe("shop 192.0.2.1 6379 192.0.2.1 6380");

  // Only the connection without a subscription is idle. The administrator subscribes too, to keep its connection.
  await admin.pipeline([
    ["CONFIG", "SET", "timeout", 1],
    ["SUBSCRIBE", "news"],
  ]);
  await secure.untilClosed(30_000);
  expect(await subscriber.call("PING")).toEqual(["pong", ""]);
  const replies = await admin.pipeline([["UNSUBSCRIBE"], ["CONFIG", "SET", "timeout", 0]]);
  expect(replies).toEqual([["unsubscribe", "news", 0], "OK"]);
});

test("a node that stops first publishes the last change", async () => {
  await openPort();
  const subscriber = await RespClient.connect({ port });
  await subscriber.must(...question);
  await subscriber.must("SUBSCRIBE", "+switch-master");
  // Both commands arrive together, so that the cron cannot publish the change between them.
  await admin.pipeline([await ordersFor(6381), ["SHUTDOWN", "NOSAVE"]]).catch(() => undefined);
  await until(async () => (await subscriber.next())[2].endsWith("192.0.2.1 6381"), 30_000);
});

test("a server outside of a site refuses the directive", async () => {
  await expect(startServer({ args: ["--cluster-sentinel-port", `${freePort()}`] })).rejects.toThrow(
    "needs a site",
  );
});
