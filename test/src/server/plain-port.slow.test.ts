import { afterAll, expect, test } from "bun:test";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { localAccessDirectives } from "../../../src/config/local-access.ts";
import { RespClient } from "../../support/clients/resp-client.ts";
import { outsideAddress, testWithOutsideAddress } from "../../support/faults/network.ts";
import { PlainCluster, sendAndEnd } from "../../support/plain/plain.ts";
import { freePort } from "../../support/run/ports.ts";
import { spawnServer, startServer } from "../../support/servers/server.ts";
import { TestAuthority, visit } from "../../support/servers/tls.ts";
import { folders } from "../../support/site/box-folder.ts";

const newFolder = folders();
const authority = new TestAuthority();
afterAll(() => authority.remove());

test("without cluster mode it is a second port, which CONFIG SET moves and maxclients limits", async () => {
  const port = freePort();
  const moved = freePort();
  const server = await startServer({ args: ["--cluster-plain-port", String(port)] });
  try {
    const usual = await server.connect();
    const plain = await RespClient.connect({ port });
    expect(await plain.call("SET", "a", "1")).toBe("OK");
    expect(await usual.call("GET", "a")).toBe("1");

    expect(String(await usual.call("CONFIG", "SET", "cluster-plain-port", server.port))).toContain(
      `cluster-plain-port and port must differ, but both are ${server.port}`,
    );
    expect(await usual.call("CONFIG", "SET", "cluster-plain-port", moved)).toBe("OK");
    await expect(RespClient.connect({ port })).rejects.toThrow();
    expect(await plain.call("GET", "a")).toBe("1");
    expect(await (await RespClient.connect({ port: moved })).call("GET", "a")).toBe("1");

    await usual.call("CONFIG", "SET", "maxclients", 3);
    const refused = await RespClient.connect({ port: moved });
    expect(String(await refused.call("PING"))).toContain("max number of clients reached");
  } finally {
    await server.stop();
  }
});

testWithOutsideAddress("it follows bind and protected mode", async () => {
  const address = { host: outsideAddress ?? "", port: freePort() };
  const server = await startServer({
    args: ["--bind", "127.0.0.1", "--cluster-plain-port", String(address.port)],
  });
  try {
    await expect(RespClient.connect(address)).rejects.toThrow();
    await (await server.connect()).must("CONFIG", "SET", "bind", `127.0.0.1 ${address.host}`);
    expect(String(await (await RespClient.connect(address)).next())).toContain("DENIED");
  } finally {
    await server.stop();
  }
});

test("the runtime's loop keeps a half-closed connection open for the replies, too", async () => {
  const port = freePort();
  const preload = `${import.meta.dir}/../../support/preloads/runtime-loop.ts`;
  const server = await startServer({ preload, args: ["--cluster-plain-port", String(port)] });
  try {
    const usual = await server.connect();
    const size = 8_000_000;
    await usual.call("SETRANGE", "large", size - 1, "x");
    expect((await sendAndEnd(port, "GET large\r\n")).length).toBe(`$${size}\r\n`.length + size + 2);
    expect(await sendAndEnd(port, "PING\r\nBLPOP list 0\r\n")).toBe("+PONG\r\n");
    expect(String(await usual.call("INFO"))).toContain("cluster_plain_clients_direct:0");
  } finally {
    await server.stop();
  }
});

test("the TLS port works without tls-port, and a certificate names the user", async () => {
  const port = freePort();
  const server = await startServer({
    args: [...authority.serverArguments, "--tls-auth-clients-user", "CN"],
  });
  try {
    const usual = await server.connect();
    expect(await usual.call("CONFIG", "SET", "cluster-plain-tls-port", port)).toBe("OK");
    const whoAmI = async (options: object) =>
      (await visit(port, options, "ACL WHOAMI\r\nQUIT\r\n")).reply;
    expect(await whoAmI(authority.clientOptions)).toBe("$7\r\ndefault\r\n+OK\r\n");
    expect(String(await usual.call("ACL", "LOG"))).toContain("tls-cert");
    await usual.call("ACL", "SETUSER", "client", "on", "+@all");
    expect(await whoAmI(authority.clientOptions)).toBe("$6\r\nclient\r\n+OK\r\n");
    expect(await whoAmI({ ca: authority.ca.cert })).toBe("");
  } finally {
    await server.stop();
  }
});

test("a port that is taken, or that the bus has, stops the start with the cause", async () => {
  const port = freePort();
  const taken = freePort();
  const other = Bun.listen({ hostname: "127.0.0.1", port: taken, socket: { data() {} } });
  const cases = [
    [taken, `Address already in use`],
    [port + 10_000, "cluster-plain-port and the cluster bus must differ"],
  ] as const;
  for (const [plainPort, cause] of cases) {
    const args = ["--cluster-plain-port", String(plainPort)];
    const server = await spawnServer({ port, cluster: true, args });
    await server.outputEnded;
    expect(await server.process.exited).toBe(1);
    await server.untilLogged(cause);
    await server.stop();
  }
  other.stop(true);
});

test("with one database, the log of a cluster node names the directive for more", async () => {
  const args = ["--cluster-enabled", "yes", "--cluster-plain-port", String(freePort())];
  const server = await startServer({ args, cluster: true });
  try {
    await server.untilLogged(/SELECT 1 fails.* set cluster-databases/);
  } finally {
    await server.stop();
  }
});

test.each([1, 2])(
  "with %d shards, local logins apply only on the node that has them",
  async (shards) => {
    const unix = join(newFolder(), "s");
    const plain = await PlainCluster.start({
      shards,
      replicas: 2 - shards,
      nodeTimeoutMs: 60_000,
      ownArgs: [
        ["--cluster-plain-loopback-user", "app"],
        ["--cluster-plain-socket", unix, "--cluster-plain-socket-user", "app"],
      ],
    });
    try {
      for (const index of [0, 1])
        await plain.member(index).call("ACL", "SETUSER", "app", "on", "~a", "~b", "+mset");
      for (const client of [await plain.connect(0), await RespClient.connect({ unix })]) {
        expect(await client.call("MSET", "a", 1, "b", 2)).toBe("OK");
        expect(String(await client.call("MSET", "c", 1))).toContain("NOPERM");
      }
      const forwarded = await plain.connect(1);
      expect(await forwarded.call("MGET", "a", "b")).toEqual(["1", "2"]);
      expect(await sendAndEnd(unix, "MSET a 3 b 4\r\n")).toBe("+OK\r\n");
      await plain.member(0).call("ACL", "SETUSER", "app", "off");
      expect(await (await plain.connect(0)).call("ACL", "WHOAMI")).toBe("default");
    } finally {
      await plain.stop();
    }
  },
);

test("the loopback login works with TLS, CONFIG SET cannot change it, and the socket ends with the server", async () => {
  const port = freePort();
  const unix = join(newFolder(), "s");
  const server = await startServer({
    config: `cluster-plain-tls-port ${port}\ncluster-plain-loopback-user app\ncluster-plain-socket ${unix}\nuser app on +@all`,
    args: authority.serverArguments,
  });
  try {
    const { reply } = await visit(port, authority.clientOptions, "ACL WHOAMI\r\nQUIT\r\n");
    expect(reply).toBe("$3\r\napp\r\n+OK\r\n");
    const usual = await server.connect();
    for (const name of localAccessDirectives)
      expect(String(await usual.call("CONFIG", "SET", name, "600"))).toContain("immutable");
    expect(String(await usual.call("CONFIG", "SET", "cluster-plain-tls-port", 0))).toContain(
      "cluster-plain-loopback-user needs",
    );
    await usual.call("MONITOR");
    const line = usual.next();
    await sendAndEnd(unix, "GET a\r\n");
    expect(await line).toContain(`unix:${unix}]`);
    await server.signal("SIGTERM");
    expect(existsSync(unix)).toBe(false);
  } finally {
    await server.stop();
  }
});
