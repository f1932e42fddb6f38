/**
 * TLS with the runtime's library (BoringSSL), for systems without OpenSSL 3. docs/reference/tls.md lists what it lacks.
 */

import { existsSync, readdirSync, readFileSync } from "node:fs";
import type { Duplex } from "node:stream";
import type { SecureContext, SecureContextOptions, TLSSocket } from "node:tls";
import { withoutMark } from "../base/text/saved-text.ts";
import {
  defaultVersions,
  type TlsContext,
  type TlsRole,
  type TlsSession,
  type TlsSessionEvents,
  type TlsSettings,
  tlsVersions,
} from "./session.ts";

/** A static import would delay every start. */
const tls = () => process.getBuiltinModule("node:tls");

const SSL_OP_NO_TICKET = 1 << 14;

export class BuiltInContext implements TlsContext {
  readonly library = "the built-in BoringSSL (no resumption of sessions, no DH parameters)";
  private readonly context: SecureContext;

  constructor(settings: TlsSettings) {
    const { certFile, keyFile, keyPassword = "", ciphers } = settings;
    // The library would ignore them.
    if (settings.ciphersuites) throw needsOpenSsl("A list of ciphersuites");
    // The runtime takes such names for those of TLS 1.3, and would be left without a cipher for TLS 1.2.
    if (ciphers?.split(":").every((name) => name.startsWith("TLS_")))
      throw new Error(`Failed to configure ciphers: ${ciphers}: no cipher match`);
    const identity = settings.identity
      ? { cert: settings.identity.chain.join("\n"), key: settings.identity.key }
      : certFile && keyFile && { cert: readPem(certFile), key: readPem(keyFile) };
    this.context = tls().createSecureContext({
      ...identity,
      ...(ciphers && { ciphers }),
      ...versionRange(settings),
      passphrase: Buffer.from(keyPassword, "latin1").toString(),
      ca: settings.authorities?.slice() ?? authorities(settings),
      honorCipherOrder: settings.preferServerCiphers === true,
      // Sessions are never resumed, because the library cannot keep those with and without certificates apart.
      secureOptions: SSL_OP_NO_TICKET,
    });
  }

  open(role: TlsRole, events: TlsSessionEvents): TlsSession {
    return new BuiltInSession(this.context, role, events);
  }

  close(): void {
    // The garbage collector frees it.
  }
}

function needsOpenSsl(what: string): Error {
  return new Error(`${what} needs OpenSSL 3 (libssl.so.3), which is not available`);
}

/** The runtime would take an empty file for no setting, and does not skip a byte order mark as OpenSSL does. */
function readPem(path: string): string {
  const text = readFileSync(Buffer.from(path, "latin1"), "latin1");
  if (!text.includes("-----BEGIN "))
    throw new Error(`Failed to load ${path}: no data in PEM format`);
  return withoutMark(text);
}

function versionRange({ versions = defaultVersions }: TlsSettings): SecureContextOptions {
  const [minVersion = "TLSv1.2"] = versions;
  const maxVersion = tlsVersions[tlsVersions.indexOf(minVersion) + versions.length - 1];
  if (maxVersion !== versions.at(-1))
    throw needsOpenSsl("A tls-protocols list that skips a version");
  return { minVersion, maxVersion };
}

/** Returns the trusted certificates; undefined for those that come with the runtime. */
function authorities({ caFile, caDirectory }: TlsSettings): string[] | undefined {
  if (!caFile && !caDirectory) return undefined;
  const names = caDirectory ? readdirSync(Buffer.from(caDirectory, "latin1")) : [];
  const paths = names
    .filter((name) => /^[0-9a-f]{8}\.\d+$/.test(name))
    .map((name) => `${caDirectory}/${name}`)
    // The link to a removed certificate stays until the next `openssl rehash`.
    .filter((path) => existsSync(Buffer.from(path, "latin1")));
  const texts = [...(caFile ? [caFile] : []), ...paths].map(readPem);
  // With an empty list, the library would trust all public authorities.
  if (texts.some((text) => text.includes("CERTIFICATE-----"))) return texts;
  throw new Error("Failed to configure CA certificate(s) file/directory: no certificate found");
}

class BuiltInSession implements TlsSession {
  /** The encrypted side of `socket`. */
  private readonly wire: Duplex;
  private socket: TLSSocket | undefined;
  private isEstablished = false;
  /** Undefined when the session is closed. */
  private events: TlsSessionEvents | undefined;

  constructor(
    private readonly secureContext: SecureContext,
    private readonly role: TlsRole,
    events: TlsSessionEvents,
  ) {
    this.events = events;
    const { Duplex } = process.getBuiltinModule("node:stream");
    this.wire = new Duplex({
      read: () => undefined,
      write: (bytes: Buffer, _encoding, done) => {
        this.events?.onCiphertext(bytes, bytes.length);
        done();
      },
    });
  }

  begin(): void {
    const { secureContext, wire } = this;
    const { side, peerCheck, serverName } = this.role;
    const { connect, TLSSocket } = tls();
    const options = { secureContext, rejectUnauthorized: peerCheck === "yes" };
    const socket =
      side === "server"
        ? new TLSSocket(wire, { ...options, isServer: true, requestCert: peerCheck !== "no" })
        : connect({
            ...options,
            socket: wire,
            servername: serverName,
            checkServerIdentity: () => undefined,
          });
    this.socket = socket;
    socket.once(side === "server" ? "secure" : "secureConnect", () => this.onHandshake(socket));
    socket.on("error", ({ code, message }: NodeJS.ErrnoException) => {
      // The library refuses to write when the peer has ended the session, which is no fault. The commands that
      // came before that end must still run.
      const isPeersEnd = code === "ERR_SOCKET_CLOSED" || code === "EBADF";
      this.events?.onSessionEnd(isPeersEnd ? undefined : message);
    });
    socket.on("end", () => this.events?.onSessionEnd());
    socket.on("close", () => {
      this.events?.onSessionDrain();
      this.events?.onSessionEnd();
    });
    socket.on("drain", () => this.events?.onSessionDrain());
    socket.on("data", (bytes: Buffer) => {
      if (this.isEstablished) this.events?.onPlaintext(bytes);
    });
  }

  /** Checks the peer here, too: some releases of the runtime have accepted certificates of other authorities. */
  private onHandshake(socket: TLSSocket): void {
    const { peerCheck } = this.role;
    const hasCertificate = socket.getPeerX509Certificate() !== undefined;
    this.isEstablished =
      peerCheck === "no" || (hasCertificate ? socket.authorized : peerCheck === "optional");
    if (this.isEstablished) this.events?.onEstablished();
    else this.events?.onSessionEnd(`certificate verify failed (${socket.authorizationError})`);
  }

  receive(bytes: Uint8Array): void {
    this.wire.push(Buffer.from(bytes));
  }

  send(bytes: Uint8Array, offset: number, length: number): boolean {
    if (!this.socket?.writable) return true;
    return this.socket.write(Buffer.from(bytes.subarray(offset, offset + length)));
  }

  peerCertificate(): Uint8Array | undefined {
    return this.socket?.getPeerX509Certificate()?.raw;
  }

  close(done: () => void): void {
    const { socket } = this;
    const finish = (): void => {
      this.events = undefined;
      socket?.destroy();
      done();
    };
    if (this.isEstablished && socket?.writable) socket.end(finish);
    else finish();
  }
}
