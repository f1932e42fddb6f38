/** The TLS port, with both libraries: who may connect, settings, new certificates, and slow or hostile clients. */

import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import { createPrivateKey, randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, readdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type ConnectionOptions, connect } from "node:tls";
import { OpenSsl } from "../../../src/tls/openssl/library.ts";
import { RespClient } from "../../support/clients/resp-client.ts";
import { standIn } from "../../support/run/needs.ts";
import { freePort } from "../../support/run/ports.ts";
import { spawnServer, startServer, type TestServer, until } from "../../support/servers/server.ts";
import { TestAuthority, visit } from "../../support/servers/tls.ts";

const authority = new TestAuthority();
const foreign = new TestAuthority();
const tls = authority.clientOptions;
const anonymous = { ca: tls.ca };
const hasOpenSsl = OpenSsl.load() !== undefined;
if (!hasOpenSsl) standIn("the same with the OpenSSL of the system", "no OpenSSL here");

afterAll(() => {
  authority.remove();
  foreign.remove();
});

describe.each(hasOpenSsl ? ["OpenSSL", "built-in"] : ["built-in"])("%s", (library) => {
  const isOpenSsl = library === "OpenSSL";
  let server: TestServer;
  let admin: RespClient;
  let settings: string[];

  beforeAll(async () => {
    const port = freePort();
    const args = [...authority.serverArguments, "--save", ""];
    server = await startServer({ port, args, address: { port, tls }, env: { ATOLL_TLS: library } });
    await server.untilLogged(new RegExp(`using .*${library}`));
    admin = await server.connect();
    settings = (await admin.must("CONFIG", "GET", "tls-*", "maxclients")) as string[];
  });
  afterEach(() => set(...settings));
  afterAll(() => server.stop());

  const set = (...words: string[]) => admin.must("CONFIG", "SET", ...words);
  const refusal = async (...words: string[]) => String(await admin.call("CONFIG", "SET", ...words));
  const admits = async (options: ConnectionOptions): Promise<boolean> =>
    (await visit(server.port, options)).reply === "+OK\r\n";
  const untilInfo = (line: string) =>
    until(async () => String(await admin.must("INFO")).includes(`${line}\r`), 20_000);

  test.each([
    ["yes", ["valid", "chained"]],
    ["optional", ["valid", "chained", "none"]],
    ["no", ["valid", "chained", "none", "foreign", "expired", "serverOnly"]],
  ])("tls-auth-clients %s admits %p", async (mode, expected) => {
    const middle = authority.issue("middle", { usage: "authority" });
    const leaf = authority.issue("leaf", { issuer: middle });
    const clients = {
      valid: authority.client,
      chained: { cert: leaf.cert + middle.cert, key: leaf.key },
      none: {},
      foreign: foreign.client,
      expired: authority.issue("expired", { validDays: -0.5 }),
      serverOnly: authority.issue("server", { usage: ["server"] }),
    };
    await set("tls-auth-clients", mode);
    for (const maxVersion of ["TLSv1.2", "TLSv1.3"] as const) {
      await admin.must("DEL", "admitted");
      for (const [name, identity] of Object.entries(clients)) {
        await visit(
          server.port,
          { ...anonymous, ...identity, maxVersion },
          `RPUSH admitted ${name}\r\nQUIT\r\n`,
        );
      }
      expect(await admin.must("LRANGE", "admitted", 0, -1)).toEqual(expected);
    }
  });

  test("a plain client is refused, and what it sent does not disturb others", async () => {
    const plain = await RespClient.connect({ port: server.port });
    plain.send("SET plain 1\r\n".repeat(100));
    await plain.untilClosed();
    expect(await admin.must("GET", "plain")).toBeNull();
    await server.untilLogged(/Error accepting a client connection: .*wrong.version.*addr=127/i);
  });

  test("unfinished handshakes block nobody, and count as clients", async () => {
    const silent = await Promise.all(
      Array.from({ length: 30 }, () => RespClient.connect({ port: server.port })),
    );
    for (const client of silent) client.send(Buffer.from([22, 3, 1, 2, 0, 1]));
    expect(await Promise.all(silent.map(() => admits(tls)))).not.toContain(false);
    await set("maxclients", "31");
    expect(await admits(tls)).toBe(false);
    for (const client of silent) client.close();
    await untilInfo("connected_clients:1");
  });

  test("tls-protocols, tls-ciphers and tls-prefer-server-ciphers", async () => {
    await set("tls-protocols", "tlsv1.3");
    expect(await admits({ ...tls, maxVersion: "TLSv1.2" })).toBe(false);
    const small = "ECDHE-ECDSA-AES128-GCM-SHA256";
    const large = "ECDHE-ECDSA-AES256-GCM-SHA384";
    await set("tls-protocols", "TLSv1.2", "tls-ciphers", `${large}:${small}`);
    expect(await admits({ ...tls, minVersion: "TLSv1.3" })).toBe(false);
    expect(await admits({ ...tls, ciphers: "ECDHE-ECDSA-CHACHA20-POLY1305" })).toBe(false);
    const both = { ...tls, ciphers: `${small}:${large}` };
    expect((await visit(server.port, both)).cipher).toBe(small);
    await set("tls-prefer-server-ciphers", "yes");
    expect((await visit(server.port, both)).cipher).toBe(large);
  });

  test("tls-ciphersuites works or is refused", async () => {
    const suite = "TLS_AES_256_GCM_SHA384";
    const reply = await refusal("tls-ciphersuites", suite);
    if (isOpenSsl) expect((await visit(server.port, tls)).cipher).toBe(suite);
    else expect(reply).toContain("Unable to update TLS");
  });

  test.each(["TLSv1.2", "TLSv1.3"] as const)("tls-session-caching with %s", async (maxVersion) => {
    const again = async () => {
      const { session } = await visit(server.port, { ...tls, maxVersion });
      return visit(server.port, { ...tls, maxVersion, session });
    };
    expect(await again()).toMatchObject({ reply: "+OK\r\n", isResumed: isOpenSsl });
    await set("tls-session-caching", "no");
    expect(await again()).toMatchObject({ reply: "+OK\r\n", isResumed: false });
  });

  test("CONFIG SET with the same path loads a renewed certificate", async () => {
    const { cert } = authority.issue("node");
    expect((await visit(server.port, tls)).certificate).not.toBe(cert);
    await set("tls-cert-file", authority.path("node.crt"));
    expect((await visit(server.port, tls)).certificate).toBe(cert);
  });

  test("a client of a replaced authority cannot resume its session", async () => {
    const { session } = await visit(server.port, tls);
    await set("tls-ca-cert-file", foreign.path("ca.crt"));
    expect(await admits({ ...tls, session })).toBe(false);
    expect(await admits({ ...foreign.client, ...anonymous })).toBe(true);
  });

  test.each([
    ["tls-cert-file", "missing.crt"],
    // A program that renews a file may have emptied it just now.
    ["tls-cert-file", "/dev/null"],
    ["tls-key-file", "/dev/null"],
    ["tls-key-file", authority.path("client.key")],
    ["tls-ca-cert-file", authority.path("client.key")],
    ["tls-ca-cert-file", ""],
    ["tls-protocols", "TLSv1.2,TLSv1.3"],
    ["tls-ciphers", "nonsense"],
    ["tls-ciphers", "TLS_AES_256_GCM_SHA384"],
  ])("an invalid %s changes nothing", async (name, value) => {
    expect(await refusal(name, value)).toContain("Unable to update TLS configuration");
    expect([await admits(tls), await admits(anonymous)]).toEqual([true, false]);
  });

  test("a key with a password; a warning about an expired certificate", async () => {
    const key = createPrivateKey(authority.issue("locked", { validDays: -0.5 }).key);
    const path = authority.path("locked.key");
    writeFileSync(
      path,
      key.export({ type: "pkcs8", format: "pem", cipher: "aes-256-cbc", passphrase: "sésame" }),
    );
    const files = ["tls-cert-file", authority.path("locked.crt"), "tls-key-file", path];
    expect(await refusal(...files)).toContain("Unable to update TLS");
    await set(...files, "tls-key-file-pass", "sésame");
    await server.untilLogged("locked.crt is only valid from");
  });

  test.each([
    ["tls-client-cert-file", "client.crt", "tls-client-key-file"],
    ["tls-client-key-file", "client.key", "tls-client-cert-file"],
  ])("a warning about %s alone", async (name, file, missing) => {
    await set(name, authority.path(file));
    await server.untilLogged(`${name} has no effect without ${missing}`);
  });

  test("files may begin with a byte order mark", async () => {
    const { cert, key } = authority.issue("marked");
    const path = authority.path("marked.crt");
    writeFileSync(path, `\ufeff${cert}${key}`);
    writeFileSync(authority.path("marked-ca.crt"), `\ufeff${authority.ca.cert}`);
    await set("tls-cert-file", path, "tls-key-file", path);
    await set("tls-ca-cert-file", authority.path("marked-ca.crt"));
    expect(await visit(server.port, tls)).toMatchObject({ reply: "+OK\r\n", certificate: cert });
  });

  test("tls-ca-cert-dir", async () => {
    mkdirSync(foreign.path(library));
    // The name is what `openssl x509 -hash` prints for "CN=ca".
    writeFileSync(foreign.path(`${library}/56c899cd.0`), foreign.ca.cert);
    // An authority was removed without a new `openssl rehash`.
    symlinkSync("removed.crt", foreign.path(`${library}/00000000.0`));
    await set("tls-ca-cert-file", "", "tls-ca-cert-dir", foreign.path(library));
    expect([await admits(tls), await admits({ ...foreign.client, ...anonymous })]).toEqual([
      false,
      true,
    ]);
  });

  test("CONFIG SET moves the port", async () => {
    const port = freePort();
    await set("tls-port", String(port));
    expect((await visit(port, tls, "INFO server\r\nQUIT\r\n")).reply).toContain(`tcp_port:${port}`);
    expect(await admits(tls)).toBe(false);
  });

  /** Returns a client that has asked for more replies than the sockets can hold, and reads nothing. */
  async function slowReader() {
    const value = randomBytes(150_000).toString("hex");
    await admin.must("SET", "large", value);
    const client = await server.connect();
    const id = Number(await client.must("CLIENT", "ID"));
    client.pause();
    const commands = Array.from({ length: 120 }, (_, at) =>
      at % 2 ? ["GET", "large"] : ["ECHO", at],
    );
    const replies = client.pipeline([...commands, ["QUIT"]]).catch(() => []);
    await until(
      async () => /omem=[1-9]/.test(String(await admin.must("CLIENT", "LIST", "ID", id))),
      20_000,
    );
    const expected = [...commands.map((_, at) => (at % 2 ? value : String(at))), "OK"];
    return { client, id, replies, expected };
  }

  test("a slow reader gets all replies in order", async () => {
    const { client, replies, expected } = await slowReader();
    client.resume();
    expect(Bun.deepEquals(await replies, expected)).toBe(true);
    await client.untilClosed();
  });

  test("CLIENT KILL frees the socket of a client that does not read", async () => {
    const { client, id } = await slowReader();
    const [, fd = ""] =
      / fd=(\d+)/.exec(String(await admin.must("CLIENT", "LIST", "ID", id))) ?? [];
    const isOpen = () => readdirSync(`/proc/${server.pid}/fd`).includes(fd);
    expect(isOpen()).toBe(true);
    await admin.must("CLIENT", "KILL", "ID", id);
    await until(() => !isOpen());
    client.close();
  });

  test("commands that are sent just before the end of the connection are executed", async () => {
    const socket = connect({ host: "127.0.0.1", port: server.port, ...tls }).resume();
    socket.on("error", () => socket.destroy()).end("INCR last\r\n".repeat(20_000));
    await until(async () => (await admin.must("GET", "last")) === "20000", 20_000);
  });

  test("so are those that must wait for a later turn, when their replies cannot be sent", async () => {
    const socket = connect({ host: "127.0.0.1", port: server.port, ...tls }).resume();
    socket.on("error", () => socket.destroy()).write("PING\r\n");
    await once(socket, "data");
    const slow = `EVAL "for i = 1, 1e6 do end return redis.call('INCR', 'slow')" 0\r\n`;
    // The server must read the commands and the end of the session at once.
    server.process.kill("SIGSTOP");
    await once(socket.end(slow.repeat(5)), "finish");
    server.process.kill("SIGCONT");
    await until(async () => (await admin.must("GET", "slow")) === "5", 20_000);
  });

  test("a blocked client that disconnects is removed", async () => {
    const client = await server.connect();
    client.send("BLPOP nothing 0\r\nPING\r\n");
    await untilInfo("blocked_clients:1");
    client.close();
    await untilInfo("blocked_clients:0");
  });

  if (isOpenSsl)
    test("a new connection can kill an endless script", async () => {
      await set("busy-reply-threshold", "1");
      const replies = admin.pipeline([
        ["EVAL", "while true do end", 0],
        ["ECHO", "after"],
      ]);
      await server.untilLogged("Slow script detected");
      expect((await visit(server.port, tls, "SCRIPT KILL\r\nQUIT\r\n")).reply).toStartWith("+OK");
      expect(String(await replies)).toMatch(/Script killed.*,after$/);
    });
});

test("TLS works in the runtime's event loop", async () => {
  const port = freePort();
  const preload = join(import.meta.dir, "../../support/preloads/runtime-loop.ts");
  const server = await startServer({
    port,
    preload,
    args: authority.serverArguments,
    address: { port, tls },
  });
  try {
    const value = "x".repeat(2_000_000);
    expect((await (await server.connect()).must("ECHO", value)) === value).toBe(true);
    expect((await visit(port, anonymous)).reply).toBe("");
  } finally {
    await server.stop();
  }
});

test.each([
  ["--tls-port", "6380"],
  ["--tls-replication", "yes"],
  ["--tls-cluster", "yes"],
])("%s without a certificate stops the start", async (name, value) => {
  const server = await spawnServer({ args: [name, value] });
  try {
    await server.untilLogged("No tls-cert-file configured!", 20_000);
    expect(await server.process.exited).toBe(1);
  } finally {
    await server.stop();
  }
});
