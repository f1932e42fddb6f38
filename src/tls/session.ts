/**
 * The interface that each TLS library implements. A session only encrypts and decrypts bytes and never touches a
 * socket, so the same code works on both Atoll's own event loop and Bun's.
 */

export const tlsVersions = ["TLSv1", "TLSv1.1", "TLSv1.2", "TLSv1.3"] as const;
export type TlsVersion = (typeof tlsVersions)[number];

/** Whether the peer must have a certificate of a trusted authority. `optional`: if it sends one, it must be valid. */
export type PeerCheck = "yes" | "no" | "optional";

/** Texts have one character per byte. An empty text is the same as none. Files are in PEM format. */
export interface TlsSettings {
  /** Our certificate, followed by those of intermediate authorities. */
  certFile?: string;
  keyFile?: string;
  keyPassword?: string;
  caFile?: string;
  /** A directory that `openssl rehash` has prepared. */
  caDirectory?: string;
  /** Texts in the place of the files above. The chain begins with our certificate. */
  identity?: { readonly chain: readonly string[]; readonly key: string };
  authorities?: readonly string[];
  /** Also trust the authorities of the system. */
  systemAuthorities?: boolean;
  /** In ascending order. Default: 1.2 and 1.3. */
  versions?: readonly TlsVersion[];
  /** For versions up to 1.2. */
  ciphers?: string;
  /** For version 1.3. */
  ciphersuites?: string;
  dhParamsFile?: string;
  preferServerCiphers?: boolean;
  /** Without it, clients cannot resume sessions. */
  sessionCache?: { readonly size: number; readonly timeoutSeconds: number } | undefined;
}

export const defaultVersions: readonly TlsVersion[] = ["TLSv1.2", "TLSv1.3"];

/** Reads a value of `tls-protocols`. Throws if it is invalid. */
export function parseVersions(text: string): readonly TlsVersion[] {
  if (text === "") return defaultVersions;
  const words = new Set(text.toLowerCase().split(" "));
  const versions = tlsVersions.filter((version) => words.has(version.toLowerCase()));
  if (versions.length === words.size) return versions;
  throw new Error(
    "Invalid tls-protocols specified. Use a combination of 'TLSv1', 'TLSv1.1', 'TLSv1.2' and 'TLSv1.3'.",
  );
}

export interface TlsRole {
  readonly side: "server" | "client";
  readonly peerCheck: PeerCheck;
  /** The peer has no use for session tickets, which are expensive to make. */
  readonly neverResumes?: boolean;
  /** The name that a client asks for (SNI). As in Redis, it is not compared with the names in the certificate. */
  readonly serverName?: string | undefined;
}

/** Certificates and settings, loaded once for many connections. */
export interface TlsContext {
  /** The name of the library, for the log. */
  readonly library: string;
  open(role: TlsRole, events: TlsSessionEvents): TlsSession;
  /** Frees the context. Open sessions continue. */
  close(): void;
}

export interface TlsSession {
  /** Starts the handshake. No event comes before this. */
  begin(): void;
  /** Takes bytes from the peer. */
  receive(bytes: Uint8Array): void;
  /** Encrypts at most `tlsWriteBytesMax` bytes. Returns false if the next ones must wait for `onSessionDrain`. */
  send(bytes: Uint8Array, offset: number, length: number): boolean;
  /** Returns the certificate that the peer has presented, in DER format. Call it only after `onEstablished`. */
  peerCertificate(): Uint8Array | undefined;
  /** Tells the peer that nothing more follows, frees the session, and calls `done`. No event follows that. */
  close(done: () => void): void;
}

/** Memory that input may be written to: at most `lengthMax` bytes from `offset` on. */
export interface InputSpace {
  readonly bytes: Uint8Array;
  readonly offset: number;
  readonly lengthMax: number;
}

/** Bytes are valid only during the call. */
export interface TlsSessionEvents {
  onEstablished(): void;
  onPlaintext(bytes: Uint8Array): void;
  /** A session may decrypt into this memory, and then calls `onDirectInput` instead of `onPlaintext`. */
  directInput?(): InputSpace | undefined;
  onDirectInput?(length: number): void;
  /** The first `length` bytes must be sent to the peer. */
  onCiphertext(bytes: Uint8Array, length: number): void;
  onSessionDrain(): void;
  /** No more input comes: after an error, or, without `fault`, because the peer has said so. */
  onSessionEnd(fault?: string): void;
}

/** Opens the session of one connection. */
export type OpenSession = (events: TlsSessionEvents) => TlsSession;

/** The first byte of each connection with TLS. No command begins with it. */
export const TLS_FIRST_BYTE = 0x16;
