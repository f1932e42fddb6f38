/**
 * Checks a certificate that the operator has supplied for problems that would make clients reject it, such as expiry.
 * Only the certificate file is examined.
 */

export type CertificateState =
  "ok" | "expiring" | "expired" | "early" | "not-for-servers" | "unreadable";

export interface CertificateLife {
  /** Of the first certificate. */
  readonly ownEndMs: number;
  /** When all certificates of the file are valid. */
  readonly startMs: number;
  readonly endMs: number;
  readonly isForServers: boolean;
}

const NOTICE_MS = 21 * 86_400_000;
/** serverAuth and anyExtendedKeyUsage (RFC 5280, 4.2.1.12). */
const SERVER_USES = ["1.3.6.1.5.5.7.3.1", "2.5.29.37.0"];

/** Throws if the text has no certificate, or a damaged one. */
export function lifeOf(pem: string): CertificateLife {
  // A static import would delay every start.
  const { X509Certificate } = process.getBuiltinModule("node:crypto");
  const texts = pem.match(/-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g) ?? [pem];
  const chain = texts.map((text) => new X509Certificate(text));
  const uses: readonly string[] | undefined = chain[0]!.keyUsage;
  const ends = chain.map(({ validTo }) => Date.parse(validTo));
  return {
    ownEndMs: ends[0]!,
    startMs: Math.max(...chain.map(({ validFrom }) => Date.parse(validFrom))),
    endMs: Math.min(...ends),
    isForServers: !uses?.length || uses.some((use) => SERVER_USES.includes(use)),
  };
}

/** `isRenewed`: a program replaces the file, which may live for only a day. */
export function stateOf(
  { startMs, endMs, isForServers }: CertificateLife,
  nowMs: number,
  isRenewed: boolean,
): CertificateState {
  if (nowMs > endMs) return "expired";
  if (nowMs < startMs) return "early";
  if (!isForServers) return "not-for-servers";
  const noticeMs = isRenewed ? Math.min(NOTICE_MS, (endMs - startMs) / 4) : NOTICE_MS;
  return nowMs + noticeMs > endMs ? "expiring" : "ok";
}
