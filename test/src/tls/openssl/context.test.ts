/** The errors for files that OpenSSL cannot use. Connections are tested with both libraries in `../tls.test.ts`. */

import { afterAll, expect, test } from "bun:test";
import { OpenSslContext } from "../../../../src/tls/openssl/context.ts";
import { OpenSsl } from "../../../../src/tls/openssl/library.ts";
import { unless } from "../../../support/run/needs.ts";
import { TestAuthority } from "../../../support/servers/tls.ts";

const openSsl = OpenSsl.load();
const authority = new TestAuthority();
afterAll(() => authority.remove());

unless(openSsl ? undefined : "no OpenSSL here", test).each([
  ["certFile", "missing.crt", /^Failed to load certificate: \S+missing\.crt: .*No such file/],
  ["keyFile", "client.key", /^Failed to load private key: \S+client\.key: .*mismatch/],
  ["keyFile", "node.crt", /^Failed to load private key: .*has no key in PEM format/],
  [
    "caFile",
    "client.key",
    /^Failed to configure CA certificate\(s\) file\/directory: .*no certificate/,
  ],
])("%s %s is refused with the reason", (name, file, error) => {
  const valid = { certFile: authority.path("node.crt"), keyFile: authority.path("node.key") };
  expect(() => new OpenSslContext(openSsl!, { ...valid, [name]: authority.path(file) })).toThrow(
    error,
  );
});
