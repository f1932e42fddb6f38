/** A client and a server of the system's OpenSSL, joined in memory. */

import { afterAll, expect, test } from "bun:test";
import { X509Certificate } from "node:crypto";
import { latin1, latin1Text } from "../../../../src/base/bytes/bytes.ts";
import { OpenSslContext } from "../../../../src/tls/openssl/context.ts";
import { OpenSsl } from "../../../../src/tls/openssl/library.ts";
import type { InputSpace, TlsSession } from "../../../../src/tls/session.ts";
import { unless } from "../../../support/run/needs.ts";
import { TestAuthority } from "../../../support/servers/tls.ts";

const openSsl = OpenSsl.load();
const testWithOpenSsl = unless(openSsl ? undefined : "no OpenSSL here", test);
const authority = new TestAuthority();
afterAll(() => authority.remove());

class Peer {
  readonly events: string[] = [];
  readonly unsent: Uint8Array[] = [];
  readonly session: TlsSession;
  space: InputSpace | undefined;

  constructor(side: "client" | "server", name: string) {
    const context = new OpenSslContext(openSsl!, {
      certFile: authority.path(`${name}.crt`),
      keyFile: authority.path(`${name}.key`),
      caFile: authority.path("ca.crt"),
      sessionCache: { size: 10, timeoutSeconds: 300 },
    });
    this.session = context.open(
      { side, peerCheck: "yes" },
      {
        onEstablished: () => void this.events.push("established"),
        onPlaintext: (bytes) => void this.events.push(latin1Text(bytes)),
        directInput: () => this.space,
        onDirectInput: (length) => {
          const { bytes, offset } = this.space!;
          this.events.push(`direct: ${latin1Text(bytes.subarray(offset, offset + length))}`);
        },
        onCiphertext: (bytes, length) =>
          void this.unsent.push(Uint8Array.from(bytes.subarray(0, length))),
        onSessionDrain: () => undefined,
        onSessionEnd: (fault) => void this.events.push(`end: ${fault ?? "clean"}`),
      },
    );
    context.close();
    this.session.begin();
  }

  deliverTo(other: Peer): void {
    for (const bytes of this.unsent.splice(0)) other.session.receive(bytes);
  }

  close(): void {
    this.session.close(() => undefined);
  }
}

function handshake(serverName: string): [client: Peer, server: Peer] {
  const client = new Peer("client", "client");
  const server = new Peer("server", serverName);
  while (client.unsent.length > 0) {
    client.deliverTo(server);
    server.deliverTo(client);
  }
  return [client, server];
}

testWithOpenSsl("the server gets the client's certificate, its bytes and its end", () => {
  const [client, server] = handshake("node");
  expect<unknown>(Buffer.from(server.session.peerCertificate()!)).toEqual(
    new X509Certificate(authority.client.cert).raw,
  );
  client.session.send(latin1("..PING.."), 2, 4);
  expect(client.unsent.map(latin1Text).join("")).not.toContain("PING");
  client.close();
  client.deliverTo(server);
  expect(server.events).toEqual(["established", "PING", "end: clean"]);
  server.close();
});

testWithOpenSsl("a server with a certificate for clients is refused", () => {
  const [client, server] = handshake("client");
  expect(client.events).toEqual([expect.stringMatching(/^end: .*certificate/)]);
  client.close();
  server.close();
});

testWithOpenSsl(
  "input goes to the receiver's memory only if a record that began earlier fits, too",
  () => {
    const [client, server] = handshake("node");
    const text = "x".repeat(16_384);
    for (const lengthMax of [16_383, 16_385]) {
      server.space = { bytes: new Uint8Array(20_000), offset: 7, lengthMax };
      client.session.send(latin1(text), 0, text.length);
      const record = client.unsent.pop()!;
      client.unsent.push(record.subarray(0, -1), new Uint8Array(0), record.subarray(-1));
      client.deliverTo(server);
    }
    expect(server.events).toEqual(["established", text, `direct: ${text}`]);
    client.close();
    server.close();
  },
);

testWithOpenSsl("a damaged record ends its session, and what follows it reaches no other", () => {
  const [client, server] = handshake("node");
  server.space = { bytes: new Uint8Array(20_000), offset: 0, lengthMax: 20_000 };
  for (const text of ["one", "two", "six"]) client.session.send(latin1(text), 0, 3);
  client.unsent[1][6] ^= 1;
  server.session.receive(Buffer.concat(client.unsent));
  expect(server.events).toEqual([
    "established",
    "direct: one",
    expect.stringMatching(/^end: error/),
  ]);
  const others = handshake("node");
  expect(others.flatMap(({ events }) => events)).toEqual(["established", "established"]);
  for (const peer of [client, server, ...others]) peer.close();
});

testWithOpenSsl("a handshake brings one session ticket", () => {
  const client = new Peer("client", "client");
  const server = new Peer("server", "node");
  client.deliverTo(server);
  server.deliverTo(client);
  client.deliverTo(server);
  // Each ticket is a record, whose header of five bytes ends with its length.
  const tickets = Buffer.concat(server.unsent);
  expect(tickets.length).toBe(5 + tickets.readUInt16BE(3));
  client.close();
  server.close();
});
