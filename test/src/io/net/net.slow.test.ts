/** A process without engine, data or `Node` serves clients with `Listener` and `Connection`. */
import { afterAll, afterEach, describe, expect, test } from "bun:test";
import { existsSync } from "node:fs";
import { latin1, latin1Text } from "../../../../src/base/bytes/bytes.ts";
import { Logger } from "../../../../src/base/log.ts";
import { PolledLoop } from "../../../../src/io/epoll/loop.ts";
import type { ClientHost } from "../../../../src/io/net/client-host.ts";
import { Listener } from "../../../../src/io/net/listener.ts";
import { ServerTls } from "../../../../src/io/net/server-tls.ts";
import { loadLogSystem } from "../../../../src/io/process/log-system.ts";
import type { ClientLink } from "../../../../src/node/clients/client.ts";
import { RespClient } from "../../../support/clients/resp-client.ts";
import { freePort } from "../../../support/run/ports.ts";
import { until } from "../../../support/servers/server.ts";
import { TestAuthority } from "../../../support/servers/tls.ts";
import { newConfiguration } from "../../config/fake-environment.ts";

/** More than Linux accepts for a peer that has not read yet. */
const longText = "0123456789abcde".repeat(1 << 19);

/** Has only what `ClientHost` requires. Each byte of input is a command. */
class TinyHost implements ClientHost<ClientLink> {
  readonly links = new Set<ClientLink>();
  readonly closedByPeer: boolean[] = [];
  readonly stats = { connectionsReceived: 0, connectionsRejected: 0 };
  pendingBytesMax = 0;
  readonly input = {
    receive: (link: ClientLink, chunk: Uint8Array): void => {
      for (const command of latin1Text(chunk)) this.run(link, command);
    },
  };

  open(link: ClientLink): ClientLink {
    this.links.add(link);
    return link;
  }

  onClosed(link: ClientLink, byPeer: boolean): void {
    if (this.links.delete(link)) this.closedByPeer.push(byPeer);
  }

  clientCount = (): number => this.links.size;
  isOpenToAll = (): boolean => true;

  private run(link: ClientLink, command: string): void {
    const reply = (text: string): void => link.send(latin1(text), 0, text.length);
    if (command === "a") reply(`+${link.localAddress} tls=${link.usesTls}\r\n`);
    else if (command === "l") reply(`$${longText.length}\r\n${longText}\r\n`);
    else if (command === "q") link.closeAfterSending();
    else link.destroy();
    this.pendingBytesMax = Math.max(this.pendingBytesMax, link.pendingBytes);
  }
}

const authority = new TestAuthority();
afterAll(() => authority.remove());

const cleanUps: (() => void)[] = [];
afterEach(() => {
  for (const cleanUp of cleanUps.splice(0).reverse()) cleanUp();
});

function serve(ownLoop: boolean) {
  const port = freePort();
  const tlsPort = freePort();
  const path = authority.path("socket");
  const configuration = newConfiguration();
  configuration.overwrite("bind", ["127.0.0.1"]);
  configuration.overwrite("port", BigInt(port));
  configuration.overwrite("tls-port", BigInt(tlsPort));
  configuration.overwrite("unixsocket", path);
  configuration.overwrite("tls-ca-cert-file", authority.path("ca.crt"));
  configuration.overwrite("tls-cert-file", authority.path("node.crt"));
  configuration.overwrite("tls-key-file", authority.path("node.key"));
  const { localTime } = loadLogSystem();
  const log = new Logger({ pid: 1 }, { nowMs: () => 0, localTime, write: () => undefined });
  const tls = new ServerTls(configuration, log);
  const loop = ownLoop ? PolledLoop.open() : undefined;
  // The loop would sleep through the timers of this test.
  const keepAwake = (): void => loop?.after(1, keepAwake);
  keepAwake();
  const host = new TinyHost();
  const listener = new Listener(host, { configuration, log, loop, openSession: tls.forClient });
  cleanUps.push(() => {
    for (const link of host.links) link.destroy();
    listener.close();
    loop?.close();
  });
  expect([loop !== undefined, tls.load(), listener.open()]).toEqual([ownLoop, true, true]);
  const ways = {
    TCP: { address: { port }, seen: `127.0.0.1:${port} tls=false` },
    TLS: {
      address: { port: tlsPort, tls: authority.clientOptions },
      seen: `127.0.0.1:${tlsPort} tls=true`,
    },
    unix: { address: { unix: path }, seen: `${path}:0 tls=false` },
  };
  return { host, listener, configuration, ways };
}

describe.each([
  ["our own loop", true],
  ["the runtime's loop", false],
])("in %s", (_, ownLoop) => {
  test.each(["TCP", "TLS", "unix"] as const)("clients are served over %s", async (kind) => {
    const { host, ways } = serve(ownLoop);
    const { address, seen } = ways[kind];
    const client = await RespClient.connect(address);
    client.send("alaq");
    expect(await client.next()).toBe(seen);
    expect((await client.next()) === longText).toBe(true);
    expect(await client.next()).toBe(seen);
    expect(host.pendingBytesMax).toBeGreaterThan(0);
    await until(() => client.closed && host.links.size === 0);

    const leaving = await RespClient.connect(address);
    leaving.send("a");
    await leaving.next();
    leaving.close();
    await until(() => host.links.size === 0);

    const dropped = await RespClient.connect(address);
    dropped.send("x");
    await until(() => dropped.closed && host.links.size === 0);
    expect(host.closedByPeer).toEqual([false, true, false]);
    expect(host.stats).toEqual({ connectionsReceived: 3, connectionsRejected: 0 });
  });

  test("`maxclients` holds, and `close` removes the unix socket", async () => {
    const { host, listener, configuration, ways } = serve(ownLoop);
    configuration.overwrite("maxclients", 1n);
    await RespClient.connect(ways.unix.address);
    await until(() => host.links.size === 1);
    const refused = await RespClient.connect(ways.TCP.address);
    await until(() => refused.closed);
    expect(refused.leftover).toBe("-ERR max number of clients reached\r\n");
    expect(host.stats).toEqual({ connectionsReceived: 1, connectionsRejected: 1 });
    listener.close();
    expect(existsSync(ways.unix.address.unix)).toBe(false);
  });
});
