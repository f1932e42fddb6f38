/** The TLS options of redis-cli, which all tools share. */

import { attempt } from "../base/attempt.ts";
import { fromByteText } from "../base/bytes/bytes.ts";
import { nodesUser, toolsPassword } from "../secret/derived.ts";
import type { Secrets } from "../secret/secret.ts";
import {
  type OpenSession,
  parseVersions,
  type TlsContext,
  type TlsSettings,
} from "../tls/session.ts";

const settingOfOption = [
  ["--secret-file", "loginSecret"],
  ["--trust-secret", "trustedSecret"],
  ["--cacert", "caFile"],
  ["--cacertdir", "caDirectory"],
  ["--cert", "certFile"],
  ["--key", "keyFile"],
  ["--sni", "serverName"],
  ["--peer-name", "peerNames"],
  ["--tls-protocols", "protocols"],
  ["--tls-ciphers", "ciphers"],
  ["--tls-ciphersuites", "ciphersuites"],
] as const;

export const tlsOptionNames: readonly string[] = [
  "--tls",
  "--insecure",
  ...settingOfOption.map(([option]) => option),
];

export class TlsOptions {
  isOn = false;
  /** Replaces the error for a certificate that has none of the names of `--peer-name`. */
  wrongNameFault: string | undefined;
  private isInsecure = false;
  private readonly settings: TlsSettings & {
    [name in "serverName" | "peerNames" | "protocols" | "loginSecret" | "trustedSecret"]?: string;
  } = {};
  private ofSecret: OpenSession | undefined;
  private context: TlsContext | undefined;

  /** Separates the TLS options from all other words. */
  static extract(words: readonly string[]): { tls: TlsOptions; rest: string[] } {
    const tls = new TlsOptions();
    const rest: string[] = [];
    for (let at = 0; at < words.length;) {
      const taken = tls.take(words, at, "utf8");
      if (taken === 0) rest.push(words[at] as string);
      at += Math.max(1, taken);
    }
    return { tls, rest };
  }

  /** Reads the option at `words[at]`. Returns its number of words; 0 if it is no TLS option. */
  take(words: readonly string[], at: number, encoding: "utf8" | "latin1"): number {
    const [word, value] = words.slice(at, at + 2);
    for (const [option, name] of settingOfOption) {
      if (word !== option || value === undefined) continue;
      this.settings[name] = Buffer.from(value, encoding).toString("latin1");
      this.isOn ||= name.endsWith("Secret");
      return 2;
    }
    if (word === "--tls") this.isOn = true;
    else if (word === "--insecure") this.isInsecure = true;
    else return 0;
    return 1;
  }

  /**
   * Returns the login of `--secret-file`, unless the user has given one. A bad file gives none, and `load` says why.
   */
  loginInsteadOf(
    user: string | undefined,
    password: string | undefined,
  ): { user: string; password: string } | undefined {
    const { loginSecret } = this.settings;
    if (loginSecret === undefined || (user ?? password) !== undefined) return undefined;
    return attempt(() => ({ user: nodesUser, password: toolsPassword(secretsIn(loginSecret)) }));
  }

  /** A sentence for a handshake that has failed, or "". */
  get advice(): string {
    return this.settings.loginSecret === undefined
      ? ""
      : ". The server may have a different secret, or no TLS. " +
          "If it has no TLS, use -a with the output of 'atoll secret --password'";
  }

  /**
   * Returns undefined without `--tls`. The first call reads the files and may wait for the key's password. Throws if
   * they are invalid. `host` is the name or address at which the sessions will reach their server.
   */
  load(host?: string): OpenSession | undefined {
    if (!this.isOn) return undefined;
    const secretFile = this.settings.loginSecret ?? this.settings.trustedSecret;
    if (secretFile !== undefined) {
      this.ofSecret ??= trusting(secretFile);
      return this.ofSecret;
    }
    const { caFile, caDirectory, certFile, keyFile, serverName } = this.settings;
    if (!certFile !== !keyFile) throw new Error("--cert and --key must be given together");
    // A health probe without TLS should not wait for these modules.
    const { keyPassword }: typeof import("./key-password.ts") = require("./key-password.ts");
    const { createTlsContext }: typeof import("../tls/context.ts") = require("../tls/context.ts");
    if (keyFile) this.settings.keyPassword ??= keyPassword(keyFile);
    const systemAuthorities = !caFile && !caDirectory;
    this.context ??= createTlsContext({
      ...this.settings,
      versions: parseVersions(this.settings.protocols ?? ""),
      systemAuthorities,
    });
    const context = this.context;
    const peerCheck = this.isInsecure ? "no" : "yes";
    const open: OpenSession = (events) =>
      context.open({ side: "client", peerCheck, serverName }, events);
    const names = this.settings.peerNames?.match(/[^ ]+/g);
    if (!names && (!systemAuthorities || this.isInsecure)) return open;
    const peers: typeof import("../tls/peer-names.ts") = require("../tls/peer-names.ts");
    if (names) return peers.expectingNames(open, names, this.wrongNameFault);
    // Public authorities sign anyone's certificate, so only its name shows that this is the right server.
    const hosts = [host, serverName].flatMap((name) => name?.replace(/\.$/, "") || []);
    const fault =
      `the server's certificate is not for ${hosts.join(" or ")}. ` +
      "Give its name with --peer-name, or its authority with --cacert";
    return peers.expectingNames(open, hosts, fault);
  }

  /** Frees the certificates. Open sessions continue, but earlier results of `load` must not be used again. */
  unload(): void {
    this.context?.close();
    this.context = undefined;
  }
}

function secretsIn(path: string): Secrets {
  const {
    readSecrets,
  }: typeof import("../secret/secret-file.ts") = require("../secret/secret-file.ts");
  const read = readSecrets(fromByteText(path));
  if ("problem" in read) throw new Error(read.problem);
  return read.secrets;
}

/**
 * Each session reads the file again, because an uplink outlives a change of the secret. A bad file changes nothing
 * then.
 */
function trusting(path: string): OpenSession {
  const {
    SecretTls,
  }: typeof import("../secret/secret-tls.ts") = require("../secret/secret-tls.ts");
  let secrets = secretsIn(path);
  const tls = new SecretTls(() => {
    secrets = attempt(() => secretsIn(path)) ?? secrets;
    return { secrets };
  });
  return tls.toPeer("client");
}
