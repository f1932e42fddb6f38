/**
 * Reads the names in a peer's certificate and compares them with the expected names. The TLS library has already
 * verified that a trusted CA signed the certificate.
 */
import type { X509Certificate } from "node:crypto";
import { attempt } from "../base/attempt.ts";
import { toByteText } from "../base/bytes/bytes.ts";
import { ipBytes } from "../base/net/ip.ts";
import type { OpenSession } from "./session.ts";

/** Returns undefined if there is no certificate, or the runtime cannot read it. */
function parse(der: Uint8Array | undefined): X509Certificate | undefined {
  if (der === undefined) return undefined;
  // A static import would delay every start.
  return attempt(() => new (process.getBuiltinModule("node:crypto").X509Certificate)(der));
}

/**
 * Returns sessions that end right after the handshake, unless the certificate is for one of `names`. No data passes
 * before the check. Unlike a check within the handshake, this also applies to a session that is resumed.
 */
export function expectingNames(
  open: OpenSession,
  names: readonly string[],
  wrongNameFault = "the peer's certificate matches no name in tls-expected-peer-name",
): OpenSession {
  return (events) => {
    const session = open({
      onEstablished() {
        const certificate = parse(session.peerCertificate());
        if (certificate && names.some((name) => isFor(certificate, name))) events.onEstablished();
        else events.onSessionEnd(wrongNameFault);
      },
      onPlaintext: (bytes) => events.onPlaintext(bytes),
      onCiphertext: (bytes, length) => events.onCiphertext(bytes, length),
      onSessionDrain: () => events.onSessionDrain(),
      onSessionEnd: (fault) => events.onSessionEnd(fault),
    });
    return session;
  };
}

/** The common name counts only if the certificate has no DNS names. */
function isFor(certificate: X509Certificate, name: string): boolean {
  const match =
    ipBytes(name) === null
      ? certificate.checkHost(name, { subject: "default", partialWildcards: false })
      : certificate.checkIP(name);
  return match !== undefined;
}

/** Returns the first common name, or all URIs, as UTF-8 bytes, one per code unit. */
export function certificateNames(der: Uint8Array | undefined, field: "CN" | "URI"): string[] {
  const certificate = parse(der);
  if (certificate === undefined) return [];
  if (field === "URI") return uris(certificate);
  const [name] = [certificate.toLegacyObject().subject?.CN ?? []].flat();
  return name === undefined ? [] : [toByteText(name)];
}

/** The runtime writes a name with special characters as a JSON string without commas, so no name can fake another. */
function uris({ subjectAltName }: X509Certificate): string[] {
  return (subjectAltName ?? "")
    .split(", ")
    .filter((entry) => entry.startsWith("URI:"))
    .map((entry) => entry.slice("URI:".length))
    .map((uri) => (uri.startsWith('"') ? (JSON.parse(uri) as string) : uri));
}
