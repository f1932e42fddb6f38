/** The server's `tls-*` directives: loads the certificates, and decides which connections use them. */

import { readFileSync, statSync } from "node:fs";
import { toByteText } from "../../base/bytes/bytes.ts";
import type { Logger } from "../../base/log.ts";
import type { Configuration } from "../../config/configuration.ts";
import { directiveNames } from "../../config/directives.ts";
import { secretServerName } from "../../secret/secret-tls.ts";
import { type CertificateLife, lifeOf, stateOf } from "../../tls/certificate-life.ts";
import { createTlsContext } from "../../tls/context.ts";
import { byServerName } from "../../tls/late-sessions.ts";
import { expectingNames } from "../../tls/peer-names.ts";
import {
  type OpenSession,
  parseVersions,
  type TlsContext,
  type TlsRole,
  type TlsSettings,
} from "../../tls/session.ts";
import { pathBytes } from "../files/path.ts";
import { NodeCertificate } from "./node-certificate.ts";

/** Nodes try to connect ten times a second. */
const busWarningEveryMs = 10_000;
/** Files that did not load may have been caught in the middle of a renewal. */
const retryMsMax = 60_000;

export class ServerTls {
  /** The end of each of our certificates, in milliseconds since 1970, by the side that presents it. */
  readonly expiryMs = new Map<TlsRole["side"], number>();
  readonly ofSecret: NodeCertificate;
  private contexts: Record<TlsRole["side"], TlsContext> | undefined;
  private life: CertificateLife | undefined;
  private nextBusWarningMs = 0;
  /** For `tls-auto-reload-interval`: the state of the files that are loaded, and when it was last compared. */
  private loadedFiles = "";
  private comparedMs = 0;
  private hasBadFiles = false;

  constructor(
    private readonly configuration: Configuration,
    private readonly log: Pick<Logger, "warning" | "notice">,
  ) {
    this.ofSecret = new NodeCertificate(configuration, () => algorithms(configuration));
  }

  /**
   * Opens a session on a port that also takes clear connections. Clients get the operator's certificate if there is
   * one.
   */
  readonly forEither = (localIp: string): OpenSession => {
    const { ofSecret } = this;
    const forOthers = this.hasFiles
      ? this.opener({ side: "server", peerCheck: "no" })
      : ofSecret.forClient(localIp);
    return byServerName(secretServerName, ofSecret.tls.toPeer("server", "no"), forOthers);
  };

  private get hasFiles(): boolean {
    return this.configuration.get("tls-cert-file") !== "";
  }

  /** Returns the lines of CLUSTER INFO about the operator's certificate, if clients get one. */
  info(): string {
    const { life, configuration } = this;
    if (life === undefined || !this.hasFiles) return "";
    const isRenewed = configuration.get("tls-auto-reload-interval") > 0;
    const state =
      isRenewed && this.hasBadFiles ? "unreadable" : stateOf(life, Date.now(), isRenewed);
    return `cluster_certificate_state:${state}\r\ncluster_certificate_end:${life.endMs / 1000}\r\n`;
  }

  /** Opens a session of the TLS port. */
  readonly forClient: OpenSession = (events) =>
    this.opener({ side: "server", peerCheck: this.configuration.get("tls-auth-clients") })(events);

  /**
   * Opens a session of the HTTP port. It has its own directive, because probes and edge functions have no certificate.
   */
  readonly forHttp = (localIp: string): OpenSession => {
    if (!this.hasFiles) return this.ofSecret.forClient(localIp);
    const peerCheck = this.configuration.get("http-tls-auth-clients") ? "yes" : "no";
    return this.opener({ side: "server", peerCheck });
  };

  /** Returns undefined if `directive` is off. Servers always check each other, whatever `tls-auth-clients` says. */
  forPeer(
    directive: "tls-cluster" | "tls-replication",
    side: TlsRole["side"],
  ): OpenSession | undefined {
    if (!this.configuration.get(directive)) return undefined;
    const open = this.opener({ side, peerCheck: "yes", neverResumes: true });
    const names = this.configuration.get("tls-expected-peer-name").match(/[^ ]+/g);
    return names === null ? open : expectingNames(open, names);
  }

  private opener(role: TlsRole): OpenSession {
    return (events) => {
      if (this.contexts === undefined) throw new Error("TLS is on, but not loaded");
      return this.contexts[role.side].open(role, events);
    };
  }

  /** Without a warning, a cluster with wrong certificates would wait for its nodes for ever and not say why. */
  logBusFault(address: string, reason: string): void {
    if (performance.now() < this.nextBusWarningMs) return;
    this.nextBusWarningMs = performance.now() + busWarningEveryMs;
    this.log.warning(`TLS error on the cluster bus with ${address}: ${reason}`);
  }

  /** Makes CONFIG SET read the files again. Open connections are not affected. */
  watchConfiguration(): void {
    this.configuration.onChange(
      directiveNames.filter((name) => name.startsWith("tls-") || name === "cluster-secret-tls"),
      () => (this.load() ? undefined : "Unable to update TLS configuration. Check server logs."),
    );
  }

  /** Called by the cron. Files that do not load, such as a new certificate with the old key, are tried again. */
  reloadIfChanged(): void {
    const intervalMs = this.configuration.get("tls-auto-reload-interval") * 1000;
    if (intervalMs === 0 || this.contexts === undefined) return;
    const pauseMs = this.hasBadFiles ? Math.min(intervalMs, retryMsMax) : intervalMs;
    if (performance.now() < this.comparedMs + pauseMs) return;
    this.comparedMs = performance.now();
    this.hasBadFiles = filesState(this.configuration) !== this.loadedFiles && !this.load();
  }

  /** Reads the files if TLS is on. If that fails, logs the reason, keeps the old certificates, and returns false. */
  load(): boolean {
    const { configuration, log, contexts: old } = this;
    if (configuration.get("http-tls-auth-clients") && !configuration.get("http-tls")) {
      log.warning("http-tls-auth-clients needs 'http-tls yes'.");
      return false;
    }
    if (this.ofSecret.isOn && !this.checkAlgorithms()) return false;
    const isWanted = this.ofSecret.isOn
      ? this.hasFiles || configuration.get("http-tls-auth-clients")
      : configuration.get("http-tls");
    const isOn = hasTlsClients(configuration) || hasTlsPeers(configuration) || isWanted;
    if (!isOn) return true;
    // Taken first, so that a file that changes meanwhile is loaded again.
    const files = filesState(configuration);
    let server: TlsContext | undefined;
    try {
      const settings = serverSettings(configuration);
      const identity = clientIdentity(configuration, log);
      server = createTlsContext(settings);
      const client =
        identity === undefined ? server : createTlsContext({ ...settings, ...identity });
      this.contexts = { server, client };
      this.checkDates("server", settings);
      this.checkDates("client", identity ?? {});
    } catch (reason) {
      server?.close();
      // The runtime has decoded the path in its messages about files, and the log takes bytes.
      const { message, path } = reason as NodeJS.ErrnoException;
      log.warning(path === undefined ? message : toByteText(message));
      return false;
    }
    this.loadedFiles = files;
    this.hasBadFiles = false;
    old?.server.close();
    old?.client.close();
    log.notice(`TLS certificates loaded, using ${server.library}`);
    return true;
  }

  /** The certificate of the secret is made when it is needed, which must not fail. */
  private checkAlgorithms(): boolean {
    try {
      createTlsContext(algorithms(this.configuration)).close();
      return true;
    } catch (reason) {
      this.log.warning((reason as Error).message);
      return false;
    }
  }

  /** Only warns: as in Redis, peers decide whether they accept a certificate. */
  private checkDates(side: TlsRole["side"], { certFile }: TlsSettings): void {
    this.expiryMs.delete(side);
    if (side === "server") this.life = undefined;
    if (certFile === undefined) return;
    try {
      const life = lifeOf(readFileSync(pathBytes(certFile), "latin1"));
      if (side === "server") this.life = life;
      this.expiryMs.set(side, life.ownEndMs);
      if (life.startMs <= Date.now() && Date.now() <= life.endMs) return;
      const [from, to] = [life.startMs, life.endMs].map((ms) => new Date(ms).toUTCString());
      this.log.warning(
        `WARNING: The certificate ${certFile} is only valid from ${from} to ${to}. Peers will refuse it.`,
      );
    } catch (reason) {
      this.log.warning(`Cannot read the dates of ${certFile}: ${(reason as Error).message}`);
    }
  }
}

export const fileDirectives = [
  "tls-cert-file",
  "tls-key-file",
  "tls-client-cert-file",
  "tls-client-key-file",
  "tls-dh-params-file",
  "tls-ca-cert-file",
  "tls-ca-cert-dir",
] as const;

/** Returns a text that changes when a file is written or replaced, also behind a symbolic link. */
function filesState(configuration: Configuration): string {
  const markOf = (path: string): string => {
    try {
      const { ino, size, ctimeMs } = statSync(pathBytes(path));
      return `${ino} ${size} ${ctimeMs}`;
    } catch {
      return "";
    }
  };
  const paths = fileDirectives.map((name) => configuration.get(name)).filter((path) => path !== "");
  return paths.map(markOf).join();
}

function hasTlsClients(configuration: Configuration): boolean {
  if (configuration.get("tls-port") !== 0) return true;
  return configuration.mode !== "sentinel" && configuration.get("cluster-plain-tls-port") !== 0;
}

function hasTlsPeers(configuration: Configuration): boolean {
  return configuration.get("tls-cluster") || configuration.get("tls-replication");
}

function serverSettings(configuration: Configuration): TlsSettings {
  for (const name of ["tls-cert-file", "tls-key-file"] as const) {
    if (configuration.get(name) === "") throw new Error(`No ${name} configured!`);
  }
  const caFile = configuration.get("tls-ca-cert-file");
  const caDirectory = configuration.get("tls-ca-cert-dir");
  const hasAuthority = caFile !== "" || caDirectory !== "";
  if (configuration.get("http-tls-auth-clients") && !hasAuthority)
    throw new Error("http-tls-auth-clients needs tls-ca-cert-file or tls-ca-cert-dir.");
  const checksClients =
    hasTlsClients(configuration) && configuration.get("tls-auth-clients") !== "no";
  if ((checksClients || hasTlsPeers(configuration)) && !hasAuthority) {
    throw new Error(
      "Either tls-ca-cert-file or tls-ca-cert-dir must be specified when tls-cluster, tls-replication or " +
        "tls-auth-clients are enabled!",
    );
  }
  return {
    certFile: configuration.get("tls-cert-file"),
    keyFile: configuration.get("tls-key-file"),
    keyPassword: configuration.get("tls-key-file-pass"),
    caFile,
    caDirectory,
    dhParamsFile: configuration.get("tls-dh-params-file"),
    ...algorithms(configuration),
  };
}

/** Returns the settings that name no file. */
function algorithms(configuration: Configuration): TlsSettings {
  const size = configuration.get("tls-session-cache-size");
  const timeoutSeconds = configuration.get("tls-session-cache-timeout");
  return {
    versions: parseVersions(configuration.get("tls-protocols")),
    ciphers: configuration.get("tls-ciphers"),
    ciphersuites: configuration.get("tls-ciphersuites"),
    preferServerCiphers: configuration.get("tls-prefer-server-ciphers"),
    sessionCache: configuration.get("tls-session-caching") ? { size, timeoutSeconds } : undefined,
  };
}

/** Returns the certificate for connections to other servers; undefined if it is the same as for clients. */
function clientIdentity(
  configuration: Configuration,
  log: Pick<Logger, "warning">,
): TlsSettings | undefined {
  const certFile = configuration.get("tls-client-cert-file");
  const keyFile = configuration.get("tls-client-key-file");
  if (certFile !== "" && keyFile !== "") {
    return { certFile, keyFile, keyPassword: configuration.get("tls-client-key-file-pass") };
  }
  if (certFile !== "")
    log.warning("tls-client-cert-file has no effect without tls-client-key-file.");
  if (keyFile !== "")
    log.warning("tls-client-key-file has no effect without tls-client-cert-file.");
  return undefined;
}
