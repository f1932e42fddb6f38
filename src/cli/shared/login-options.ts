/** The login and TLS options that are shared by all subcommands that connect to a server. */

import { flag, grouped, text, type ValuesOf } from "../../base/tools/option-rows.ts";
import type { Login } from "../../remote/login.ts";
import { TlsOptions } from "../../remote/tls-options.ts";
import { clientVariable } from "../../terminal/environment.ts";

const anyText = { mayBeginWithDash: true };

export const tlsOptions = grouped("TLS", {
  "secret-file": text(
    "FILE",
    "use TLS with a site's secret; without a user or a password, also log in with all rights",
    anyText,
  ),
  "trust-secret": text("FILE", "use TLS with a site's secret, but do not log in with it", anyText),
  tls: flag("use TLS with certificates; the following options need it"),
  cacert: text(
    "FILE",
    "the trusted CA certificates (default: those of the system, and the host's name is checked)",
    anyText,
  ),
  cacertdir: text("FOLDER", "a folder of trusted CA certificates", anyText),
  cert: text("FILE", "the client's certificate", anyText),
  key: text(
    "FILE",
    "the private key of the client's certificate; asks for its password if it has one",
    anyText,
  ),
  sni: text("HOST", "the server name to send in the TLS handshake"),
  "peer-name": text(
    "NAMES",
    "accept only a certificate for one of these names, separated by spaces",
  ),
  insecure: flag("accept any certificate"),
  "tls-protocols": text("LIST", 'the versions of TLS (default "TLSv1.2 TLSv1.3")'),
  "tls-ciphers": text("LIST", "the ciphers for TLS 1.2", anyText),
  "tls-ciphersuites": text("LIST", "the cipher suites for TLS 1.3", anyText),
});

export const loginOptions = {
  ...grouped("Login", {
    user: text("NAME", "log in as this user"),
    password: text(
      "PASSWORD",
      "the password; REDISCLI_AUTH or VALKEYCLI_AUTH in the environment is safer",
      { ...anyText, short: "a", aliases: ["pass"] },
    ),
    askpass: flag("ask for the password, or read it from standard input"),
  }),
  ...tlsOptions,
};

export type LoginValues = ValuesOf<typeof loginOptions>;

/** Takes the password from the first of these that has one: --askpass, --password, --secret-file, the environment. */
export async function readLogin(values: LoginValues): Promise<Login & { tls: TlsOptions }> {
  return loginOf(await withAskedPassword(values));
}

/** Returns the values with the answer to --askpass as their password. */
export async function withAskedPassword<Values extends LoginValues>(
  values: Values,
): Promise<Values> {
  if (!values.askpass) return values;
  const { readLoginPassword } = await import("../client/password.ts");
  return { ...values, password: await readLoginPassword() };
}

/**
 * Does not ask for a password. Each call reads the secret file again, so a long-running tool can follow a new secret.
 */
export function loginOf(values: LoginValues, tls = tlsOf(values)): Login & { tls: TlsOptions } {
  const { user, password } = tls.loginInsteadOf(values.user, values.password) ?? values;
  return { tls, user, password: password ?? clientVariable("AUTH") };
}

export function tlsOf(values: ValuesOf<typeof tlsOptions>): TlsOptions {
  const tls = new TlsOptions();
  for (const name of Object.keys(tlsOptions) as (keyof typeof tlsOptions)[]) {
    const value = values[name];
    if (value === true) tls.take([`--${name}`], 0, "utf8");
    if (typeof value === "string") tls.take([`--${name}`, value], 0, "utf8");
  }
  return tls;
}
