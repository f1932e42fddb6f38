/** Certificates for tests, and a TLS client that shares no code with ours. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type ConnectionOptions, connect } from "node:tls";
import {
  type CertificateRequest,
  createIdentity,
  type Identity,
} from "../../../src/tls/certificates.ts";

/** An authority with a directory. Each identity is in the files `<name>.crt` and `<name>.key`. */
export class TestAuthority {
  readonly directory = mkdtempSync(join(tmpdir(), "atoll-tls-"));
  readonly ca = this.save(createIdentity({ name: "ca", usage: "authority", validDays: 2 }));
  readonly node = this.issue("node");
  readonly client = this.issue("client", { usage: ["client"] });
  /** For `Bun.connect` and `node:tls`. */
  readonly clientOptions = { ca: this.ca.cert, cert: this.client.cert, key: this.client.key };
  readonly serverArguments = [
    ...["--tls-ca-cert-file", this.path("ca.crt")],
    ...["--tls-cert-file", this.path("node.crt"), "--tls-key-file", this.path("node.key")],
  ];
  readonly toolArguments = [
    ...["--tls", "--cacert", this.path("ca.crt")],
    ...["--cert", this.path("client.crt"), "--key", this.path("client.key")],
  ];

  path(name: string): string {
    return join(this.directory, name);
  }

  issue(name: string, request: Partial<CertificateRequest> = {}): Identity {
    const usual = { usage: ["server", "client"], hosts: ["127.0.0.1"], validDays: 2 } as const;
    return this.save(createIdentity({ name, issuer: this.ca, ...usual, ...request }));
  }

  remove(): void {
    rmSync(this.directory, { recursive: true, force: true });
  }

  private save(identity: Identity): Identity {
    writeFileSync(this.path(`${identity.name}.crt`), identity.cert);
    writeFileSync(this.path(`${identity.name}.key`), identity.key);
    return identity;
  }
}

export interface Visit {
  /** All that the server sent before it closed the connection. */
  reply: string;
  cipher?: string;
  certificate?: string | undefined;
  session?: Buffer;
  isResumed?: boolean;
}

/** Connects, sends `request`, and waits until the server closes the connection. */
export function visit(
  port: number,
  options: ConnectionOptions,
  request = "QUIT\r\n",
): Promise<Visit> {
  const result: Visit = { reply: "" };
  const socket = connect({ host: "127.0.0.1", port, ...options }, () => {
    result.cipher = socket.getCipher()?.name;
    result.certificate = socket.getPeerX509Certificate()?.toString();
    result.isResumed = socket.isSessionReused();
    socket.write(request);
  });
  socket.on("session", (session) => Object.assign(result, { session }));
  socket.on("data", (bytes) => Object.assign(result, { reply: result.reply + bytes }));
  socket.on("error", () => socket.destroy());
  return new Promise((resolve) => socket.on("close", () => resolve(result)));
}
