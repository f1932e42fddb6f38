/** A client and a server of the system's OpenSSL, joined in memory. */

import { afterAll, expect, test } from "bun:test";
import { X509Certificate } from "node:crypto";
import { latin1, latin1Text } from "../../../../src/base/bytes.ts";
import { OpenSslContext } from "../../../../src/tls/openssl/context.ts";
import { OpenSsl } from "../../../../src/tls/openssl/library.ts";
import type { TlsSession } from "../../../../src/tls/session.ts";
import { unless } from "../../../support/needs.ts";
import { TestAuthority } from "../../../support/tls.ts";

const openSsl = OpenSsl.load();
const testWithOpenSsl = unless(openSsl ? undefined : "no OpenSSL here", test);
const authority = new TestAuthority();
afterAll(() => authority.remove());

class Peer {
  readonly events: string[] = [];
  readonly unsent: Uint8Array[] = [];
  readonly session: TlsSession;

  constructor(side: "client" | "server", name: string) {
    const context = new OpenSslContext(openSsl!, {
      certFile: authority.path(`${name}.crt`),
      keyFile: authority.path(`${name}.key`),
      caFile: authority.path("ca.crt"),
    });
    this.session = context.open(
      { side, peerCheck: "yes" },
      {
        onEstablished: () => void this.events.push("established"),
        onPlaintext: (bytes) => void this.events.push(latin1Text(bytes)),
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
  const [client, server] = [new Peer("client", "client"), new Peer("server", serverName)];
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
