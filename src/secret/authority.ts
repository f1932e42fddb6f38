/**
 * Derives a certificate authority (CA) from the shared secret. Each process derives the CA itself, and issues its own
 * certificate in memory. The CA's signature differs between processes, but its name and key do not, so the copies are
 * interchangeable.
 */
import { type CertificateRequest, createIdentity, type Identity } from "../tls/certificates.ts";
import type { TlsSettings } from "../tls/session.ts";
import type { Secret, Secrets } from "./secret.ts";

export function authorityOf(
  secret: Secret,
  signer: Pick<CertificateRequest, "issuer" | "signAlike"> = {},
): Identity {
  const name = `Atoll authority ${secret.fingerprint}`;
  const seed = secret.derive("key of the authority");
  return createIdentity({ name, usage: "authority", seed, ...signer });
}

/**
 * Returns a new certificate for these hosts, and whom to trust. With two secrets the new authority signs it, and the
 * old one signs the new one. So a peer needs only one of them.
 */
export function certificatesOf(secrets: Secrets, hosts: readonly string[]): TlsSettings {
  const authorities = secrets.map((secret) => authorityOf(secret));
  const issuer = authorities.at(-1) as Identity;
  const { cert, key } = createIdentity({
    name: "Atoll node",
    issuer,
    usage: ["server", "client"],
    hosts,
  });
  const bridges = authorities
    .slice(0, -1)
    .map((old) => authorityOf(secrets.at(-1) as Secret, { issuer: old }).cert);
  return {
    identity: { chain: [cert, ...bridges], key },
    authorities: authorities.map((each) => each.cert),
  };
}
