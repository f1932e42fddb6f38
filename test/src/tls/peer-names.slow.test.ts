/** The names in certificates, with both libraries: users of clients, and the names of other servers. */

import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { copyFileSync } from "node:fs";
import { type CertificateRequest, createIdentity } from "../../../src/tls/certificates.ts";
import { OpenSsl } from "../../../src/tls/openssl/library.ts";
import type { RespClient } from "../../support/clients/resp-client.ts";
import { standIn } from "../../support/run/needs.ts";
import { BUS_PORT_OFFSET, freePort } from "../../support/run/ports.ts";
import { startServer, type TestServer, until } from "../../support/servers/server.ts";
import { TestAuthority, visit } from "../../support/servers/tls.ts";

const hasOpenSsl = OpenSsl.load() !== undefined;
if (!hasOpenSsl) standIn("the same with the OpenSSL of the system", "no OpenSSL here");
const users = `
user default on >pw +@all ~*
user shop on +@all
user café on +@all
user spiffe://site/shop on +@all
user gone off +@all
user urn:gone off +@all
`;

describe.each(hasOpenSsl ? ["OpenSSL", "built-in"] : ["built-in"])("%s", (library) => {
  const authority = new TestAuthority();
  const servers: TestServer[] = [];
  let server: TestServer;
  let admin: RespClient;

  async function start(...args: string[]): Promise<[TestServer, RespClient]> {
    const port = freePort();
    const started = await startServer({
      port,
      address: { port, tls: authority.clientOptions },
      config: `${users}save ""\nmasterauth pw\ntls-replication yes\nrepl-diskless-sync-delay 0`,
      args: [...authority.serverArguments, ...args],
      env: { ATOLL_TLS: library },
    });
    servers.push(started);
    const client = await started.connect();
    await client.must("AUTH", "pw");
    return [started, client];
  }

  beforeAll(async () => {
    authority.issue("node", { hosts: ["127.0.0.1", "node.example"] });
    [server, admin] = await start("--cluster-enabled", "yes", "--tls-cluster", "yes");
  });
  afterAll(async () => {
    await Promise.all(servers.map((each) => each.stop()));
    authority.remove();
  });

  function identity(name: string, request: Partial<CertificateRequest> = {}) {
    const issuer = authority.ca;
    const { cert, key } = createIdentity({
      name,
      issuer,
      usage: ["client"],
      validDays: 1,
      ...request,
    });
    return { ca: issuer.cert, cert, key };
  }

  /** Returns "" if the client is not logged in. */
  async function userOf(options: Parameters<typeof visit>[1]): Promise<string> {
    const { reply } = await visit(server.port, options, "ACL WHOAMI\r\nQUIT\r\n");
    return reply.startsWith("-NOAUTH") ? "" : (reply.split("\r\n")[1] ?? "no reply");
  }

  test("tls-auth-clients-user CN takes the whole name, and only an enabled user", async () => {
    expect(await userOf(identity("shop"))).toBe("");
    await admin.must("CONFIG", "SET", "tls-auth-clients-user", "CN");
    for (const name of ["shop", "café"]) expect(await userOf(identity(name))).toBe(name);
    const others = ["Shop", "shop\0x", "x\nCN=shop", "gone"];
    for (const name of others) expect([name, await userOf(identity(name))]).toEqual([name, ""]);
    expect(String(await admin.must("ACL", "LOG", 1))).toMatch(/reason,tls-cert,.*username,gone,/);
    expect(String(await admin.must("INFO"))).toContain("acl_access_denied_tls_cert:4\r");
  });

  test("a certificate that is missing or was not checked logs nobody in", async () => {
    const stranger = createIdentity({ name: "shop", usage: ["client"], validDays: 1 });
    await admin.must(
      "CONFIG",
      "SET",
      "tls-auth-clients-user",
      "CN",
      "tls-auth-clients",
      "optional",
    );
    expect(await userOf({ ca: authority.ca.cert })).toBe("");
    await admin.must("CONFIG", "SET", "tls-auth-clients", "no");
    expect(await userOf({ ca: authority.ca.cert, cert: stranger.cert, key: stranger.key })).toBe(
      "",
    );
    await admin.must("CONFIG", "SET", "tls-auth-clients", "yes");
  });

  test("tls-auth-clients-user URI takes the first that names an enabled user", async () => {
    await admin.must("CONFIG", "SET", "tls-auth-clients-user", "URI");
    const uri = "spiffe://site/shop";
    expect(await userOf(identity("shop", { uris: ["urn:a,b", "urn:gone", uri] }))).toBe(uri);
    expect(await userOf(identity("shop", { uris: [`urn:a, URI:${uri}`] }))).toBe("");
    expect(await userOf(identity("shop", { hosts: [`a, URI:${uri}`] }))).toBe("");
  });

  test("tls-expected-peer-name closes the bus to other certificates, also in a resumed session", async () => {
    await admin.must("CONFIG", "SET", "tls-expected-peer-name", "a.example node.example");
    const options = {
      ...identity("node.example", { hosts: ["n*.example"] }),
      maxVersion: "TLSv1.2",
    } as const;
    const { session, reply } = await visit(server.port, options);
    expect(reply).toBe("+OK\r\n");
    // Without the check, the bus would wait for a message, and the visit would not end.
    await visit(server.port + BUS_PORT_OFFSET, { ...options, session }, "");
    await server.untilLogged(/cluster bus .* no name in tls-expected-peer-name/);
    const [second] = await start(
      "--cluster-enabled",
      "yes",
      "--tls-cluster",
      "yes",
      "--tls-expected-peer-name",
      "127.0.0.1",
      "--cluster-bus-port-protected-mode",
      "yes",
    );
    await admin.must("CLUSTER", "MEET", "127.0.0.1", second.port);
    const nodes = async (): Promise<string> => String(await admin.must("CLUSTER", "NODES"));
    await until(async () => (await nodes()).match(/master/g)?.length === 2, 20_000);
  });

  test("a replica sends nothing to a primary without the expected name", async () => {
    const [{ port }, primary] = await start();
    await primary.must("SET", "a", "1");
    const [running, replica] = await start("--tls-expected-peer-name", "other.example");
    await replica.must("REPLICAOF", "127.0.0.1", port);
    await running.untilLogged("no name in tls-expected-peer-name", 20_000);
    expect(String(await primary.must("INFO", "commandstats"))).toContain("cmdstat_auth:calls=1,");
    await replica.must("CONFIG", "SET", "tls-expected-peer-name", "node.example");
    await until(async () => (await replica.call("GET", "a")) === "1", 20_000);
  });

  test("tls-auto-reload-interval waits until certificate and key fit together", async () => {
    const presented = async () => (await visit(server.port, authority.clientOptions)).certificate;
    const before = await presented();
    await admin.must("CONFIG", "SET", "tls-auto-reload-interval", 1);
    const renewed = authority.issue("renewed");
    copyFileSync(authority.path("renewed.crt"), authority.path("node.crt"));
    await server.untilLogged(/key.values.mismatch/i, 20_000);
    expect(await presented()).toBe(before);
    copyFileSync(authority.path("renewed.key"), authority.path("node.key"));
    await until(async () => (await presented()) === renewed.cert, 20_000);
  });
});
