/**
 * Creates the `tls` folder for `atoll up --tls`, and the settings that refer to it. The folder holds a CA certificate,
 * one certificate for all nodes, and one for clients.
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { TlsOptions } from "../../remote/tls-options.ts";
import { createIdentity } from "../../tls/certificates.ts";

/** Throws the file system's errors. */
export function writeCertificates(directory: string, host: string): void {
  const ca = createIdentity({ name: "atoll up authority", usage: "authority" });
  const hosts = [host, "localhost"];
  const signed = { issuer: ca };
  const node = createIdentity({
    ...signed,
    name: "atoll node",
    usage: ["server", "client"],
    hosts,
  });
  const client = createIdentity({ ...signed, name: "atoll client", usage: ["client"] });
  mkdirSync(join(directory, "tls"), { recursive: true });
  for (const [name, { cert, key }] of Object.entries({ ca, node, client })) {
    writeFileSync(join(directory, "tls", `${name}.key`), key, { mode: 0o600, flush: true });
    writeFileSync(join(directory, "tls", `${name}.crt`), cert, { flush: true });
  }
}

/** Returns the lines for a node's configuration. Paths are relative to its `dir`, so that the cluster can be moved. */
export function tlsDirectives(port: number, hasBus: boolean): string[] {
  return [
    "port 0",
    `tls-port ${port}`,
    ...(hasBus ? ["tls-cluster yes"] : []),
    "tls-replication yes",
    "tls-ca-cert-file ../tls/ca.crt",
    "tls-cert-file ../tls/node.crt",
    "tls-key-file ../tls/node.key",
  ];
}

/** Returns the options with which redis-cli connects to the cluster. */
export function clientArguments(directory: string): string[] {
  const file = (name: string): string => join(directory, "tls", name);
  return [
    "--tls",
    "--cacert",
    file("ca.crt"),
    "--cert",
    file("client.crt"),
    "--key",
    file("client.key"),
  ];
}

export function clientOptions(directory: string): TlsOptions {
  return TlsOptions.extract(clientArguments(directory)).tls;
}
