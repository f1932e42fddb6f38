/**
 * Manages a node's certificate for `cluster-secret-tls`: the names that it is issued for, and the TLS settings with
 * which the node connects to others.
 */
import { hostname } from "node:os";
import { isWellFormedName } from "../../base/net/address.ts";
import { normalIp } from "../../base/net/ip.ts";
import type { Configuration } from "../../config/configuration.ts";
import { BOX_HOSTS_VARIABLE } from "../../resp/site-instructions.ts";
import { certificateHostsMax } from "../../secret/limits.ts";
import type { Secrets } from "../../secret/secret.ts";
import { SecretTls } from "../../secret/secret-tls.ts";
import { ifOffered } from "../../tls/late-sessions.ts";
import type { OpenSession, TlsSettings } from "../../tls/session.ts";

const nameDirectives = [
  "cluster-tls-names",
  "cluster-announce-hostname",
  "cluster-announce-ip",
  "cluster-announce-client-ipv4",
  "cluster-announce-client-ipv6",
] as const;

export class NodeCertificate {
  secrets: Secrets = [];
  /** For other nodes and the tools. The operator's algorithms are for clients, and must not split the cluster. */
  readonly tls = new SecretTls(() => ({ secrets: this.secrets }));
  private readonly ofClients: SecretTls;
  /** Where clients have come. So the certificate follows DHCP, and shows no address that nobody uses. */
  private addresses: readonly string[] = [];

  constructor(
    private readonly configuration: Configuration,
    settings: () => TlsSettings,
  ) {
    this.ofClients = new SecretTls(() => ({
      secrets: this.secrets,
      hosts: this.hosts(),
      settings: settings(),
    }));
  }

  get isOn(): boolean {
    return this.configuration.get("cluster-secret-tls") !== "no";
  }

  /** Opens the sessions of clients that have come to this address. */
  forClient(localIp: string): OpenSession {
    const ip = localIp.replace(/^::ffff:(?=\d+\.)|%.*/, "");
    return (events) => {
      if (!this.addresses.includes(ip))
        this.addresses = [...this.addresses, ip].slice(-certificateHostsMax);
      return this.ofClients.load().open({ side: "server", peerCheck: "no" }, events);
    };
  }

  /** Opens sessions to the client port of another node. Returns undefined if that is done in clear. */
  toNode(): OpenSession | undefined {
    if (!this.isOn) return undefined;
    const allowsClear = (): boolean => this.configuration.get("cluster-secret-tls") !== "yes";
    const open = this.tls.toPeer("client");
    return allowsClear() ? ifOffered(open, allowsClear) : open;
  }

  private hosts(): string[] {
    const given = [
      ...nameDirectives.map((name) => this.configuration.get(name)),
      process.env[BOX_HOSTS_VARIABLE],
    ];
    // A client that comes through a proxy on its own machine checks the loopback address.
    const all = [
      "localhost",
      "127.0.0.1",
      hostname(),
      ...given.join(" ").split(" "),
      ...this.addresses,
    ];
    return [...new Set(all)].filter(
      (host) => normalIp(host) !== null || isWellFormedName(host.replace(/^\*\./, "")),
    );
  }
}
