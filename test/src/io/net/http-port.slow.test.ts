/** The HTTP port of real servers: TLS, both event loops, and the descriptors. */
import { afterAll, expect, test } from "bun:test";
import { connect } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { RespClient } from "../../../support/clients/resp-client.ts";
import { effort } from "../../../support/run/effort.ts";
import { freePorts } from "../../../support/run/ports.ts";
import {
  type ServerOptions,
  startServer,
  type TestServer,
  until,
} from "../../../support/servers/server.ts";
import { TestAuthority, visit } from "../../../support/servers/tls.ts";

const authority = new TestAuthority();
const servers: TestServer[] = [];
const certificate = authority.serverArguments.slice(2);
const anonymous = { ca: authority.ca.cert };
const probe = "GET /healthz HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n";
const runtimeLoop = join(import.meta.dir, "../../../support/preloads/runtime-loop.ts");

afterAll(async () => {
  for (const server of servers) await server.stop();
  authority.remove();
});

async function start(args: string[], options: ServerOptions = {}) {
  const port = freePorts(3);
  const all = [...args, "--http-port", String(port + 1)];
  const server = await startServer({ ...options, port, args: all });
  servers.push(server);
  return { server, client: await server.connect(), httpPort: port + 1, tlsPort: port + 2 };
}

const variants: [string, ServerOptions][] = [
  ["our loop and OpenSSL", {}],
  ["the runtime's loop and library", { preload: runtimeLoop, env: { ATOLL_TLS: "built-in" } }],
];

test.each(variants.slice(0, effort(1, 2)))(
  "TLS is switched on, reloaded and demands certificates, with %s",
  async (_, options) => {
    const { client, httpPort, tlsPort } = await start([], options);
    const set = async (...words: (string | number)[]) =>
      String(await client.call("CONFIG", "SET", ...words));
    const ask = (tls: Parameters<typeof visit>[1]) => visit(httpPort, tls, probe);
    expect(await set("http-tls", "yes")).toContain("Unable to update TLS");
    expect(await set("http-tls-auth-clients", "yes")).toContain("Unable to update TLS");
    expect((await fetch(`http://127.0.0.1:${httpPort}/healthz`)).status).toBe(200);

    // No authority is needed, though tls-auth-clients is on.
    const files = certificate.map((word) => word.replace(/^--/, ""));
    expect(await set("http-tls", "yes", ...files)).toBe("OK");
    expect((await ask(anonymous)).reply).toEndWith("\r\n\r\nok\n");
    await expect(fetch(`http://127.0.0.1:${httpPort}/healthz`)).rejects.toThrow();
    const page = await fetch(`https://127.0.0.1:${httpPort}/metrics`, { tls: anonymous });
    expect(await page.text()).toContain("atoll_tls_certificate_expiry");

    const renewed = authority.issue("renewed");
    const [certFile, keyFile] = ["crt", "key"].map((end) => authority.path(`renewed.${end}`));
    await set("tls-cert-file", certFile, "tls-key-file", keyFile, "tls-protocols", "TLSv1.2");
    const { certificate: shown, session } = await ask(anonymous);
    expect(shown?.trim()).toBe(renewed.cert.trim());
    expect((await ask({ ...anonymous, minVersion: "TLSv1.3" })).reply).toBe("");

    expect(await set("http-tls-auth-clients", "yes")).toContain("Unable to update TLS");
    expect(await set("tls-ca-cert-file", authority.path("ca.crt"), "tls-port", tlsPort)).toBe("OK");
    // A session that began without a certificate must not open the port that demands one.
    const resumed = { ...anonymous, session: (await ask(anonymous)).session ?? session };
    expect((await visit(tlsPort, resumed)).reply).toBe("");
    expect(await set("http-tls-auth-clients", "yes")).toBe("OK");
    expect((await ask(anonymous)).reply).toBe("");
    expect((await ask(authority.clientOptions)).reply).toEndWith("ok\n");
  },
);

test("a sentinel has TLS, too, and closes idle connections", async () => {
  const args = ["--sentinel", "--http-tls", "yes", "--http-timeout", "1", ...certificate];
  const { httpPort } = await start(args, { config: "" });
  expect((await visit(httpPort, anonymous, probe)).reply).toEndWith("ok\n");
  const withoutHandshake = await RespClient.connect({ port: httpPort });
  await until(() => withoutHandshake.closed, 20_000);
});

test("wrong TLS settings stop the start", async () => {
  const cases = [
    ["--http-tls-auth-clients yes", "needs 'http-tls yes'"],
    ["--http-tls yes", "No tls-cert-file configured"],
  ];
  for (const [words, cause] of cases.slice(0, effort(1, 2)))
    await expect(start(words.split(" "))).rejects.toThrow(cause);
});

test("few descriptors are shared between clients and HTTP, and a peer may close its side early", async () => {
  const wrapper = ["sh", "-c", 'ulimit -n 248; exec "$@"', "sh"];
  const { client, httpPort } = await start([], { wrapper });
  const get = async (name: string) => String(await client.call("CONFIG", "GET", name));
  const set = async (...words: (string | number)[]) =>
    String(await client.call("CONFIG", "SET", ...words));
  // Metrics alone take nothing from the clients.
  expect(await get("maxclients")).toBe("maxclients,216");
  expect(await set("http-rest", "yes")).toBe("OK");
  expect([await get("maxclients"), await get("http-max-connections")]).toEqual([
    "maxclients,150",
    "http-max-connections,50",
  ]);
  expect(await set("maxclients", 151)).toContain("try with 150");
  expect(await set("http-max-connections", 51)).toContain("try with 50");
  expect(await set("maxclients", 100, "http-max-connections", 100)).toBe("OK");
  // The dashboard may have as many again to other nodes.
  expect(await set("http-dashboard", "yes")).toBe("OK");
  expect(await get("http-max-connections")).toBe("http-max-connections,50");
  expect(await set("http-max-connections", 51)).toContain("try with 50");

  // As `printf ... | nc` does.
  const socket = connect({ host: "127.0.0.1", port: httpPort, allowHalfOpen: true });
  socket.end("GET /healthz HTTP/1.0\r\n\r\n");
  expect(await text(socket)).toEndWith("ok\n");
});

test("after a long response, the connection serves the next request", async () => {
  const { client, httpPort } = await start(["--http-rest", "yes"]);
  await client.must("SETRANGE", "long", 40_000, "x");
  const requests = `GET /get/long HTTP/1.1\r\nHost: localhost\r\n\r\n${probe}`;
  const socket = connect({ host: "127.0.0.1", port: httpPort });
  socket.write(requests);
  const statuses = (responses: string) => responses.match(/HTTP\/1\.1 \d+/g)?.join();
  expect(statuses(await text(socket))).toBe("HTTP/1.1 200,HTTP/1.1 200");
});
