/** Loads certificates and TLS settings into an OpenSSL context. The error messages match those of Redis. */
import type { Pointer } from "bun:ffi";
import { latin1 } from "../../base/bytes/bytes.ts";
import {
  defaultVersions,
  type TlsContext,
  type TlsRole,
  type TlsSession,
  type TlsSessionEvents,
  type TlsSettings,
  tlsVersions,
} from "../session.ts";
import { cText, NativeBuffer, type OpenSsl } from "./library.ts";
import { OpenSslSession } from "./session.ts";

// Constants of <openssl/ssl.h>.
enum Option {
  NoTicket = 1 << 14,
  NoCompression = 1 << 17,
  CipherServerPreference = 1 << 22,
  NoSsl3 = 1 << 25,
  NoRenegotiation = 1 << 30,
}
const withoutVersion = {
  TLSv1: 1 << 26,
  "TLSv1.1": 1 << 28,
  "TLSv1.2": 1 << 27,
  "TLSv1.3": 1 << 29,
};
enum Control {
  Mode = 33,
  SessionCacheSize = 42,
  SessionCacheMode = 44,
  AddToChain = 89,
  BuildChain = 105,
  GetChain = 115,
  DhAuto = 118,
}
const SSL_BUILD_CHAIN_FLAG_NO_ROOT = 2;
const SSL_MODE_NO_AUTO_CHAIN = 0x8;
const SSL_MODE_RELEASE_BUFFERS = 0x10;
const SSL_SESS_CACHE_OFF = 0;
const SSL_FILETYPE_PEM = 1;

export class OpenSslContext implements TlsContext {
  readonly library: string;
  private handle: Pointer | null;

  constructor(
    private readonly openSsl: OpenSsl,
    settings: TlsSettings,
  ) {
    const { functions } = openSsl;
    this.library = String(functions.OpenSSL_version(0));
    this.handle = functions.SSL_CTX_new(functions.TLS_method()) as Pointer | null;
    this.check(Number(this.handle), "Failed to create a TLS context");
    this.loadIdentity(settings);
    this.loadAuthorities(settings);
    this.loadTexts(settings);
    this.completeChain();
    this.setAlgorithms(settings);
    this.loadDhParams(settings);
    this.setSessionCache(settings);
    this.control(Control.Mode, SSL_MODE_RELEASE_BUFFERS);
    // Calls that succeed may leave errors, too.
    functions.ERR_clear_error();
  }

  open(role: TlsRole, events: TlsSessionEvents): TlsSession {
    return new OpenSslSession(this.openSsl, this.handle, role, events);
  }

  close(): void {
    this.openSsl.functions.SSL_CTX_free(this.handle);
    this.handle = null;
  }

  private loadIdentity({ certFile, keyFile, keyPassword = "" }: TlsSettings): void {
    if (!certFile || !keyFile) return;
    const { handle } = this;
    const { functions } = this.openSsl;
    // Also an empty password is set: without one, OpenSSL would ask at the terminal.
    const password = new NativeBuffer(keyPassword.length + 1);
    password.bytes.set(latin1(keyPassword));
    functions.SSL_CTX_set_default_passwd_cb_userdata(handle, password.address);
    this.check(
      functions.SSL_CTX_use_certificate_chain_file(handle, cText(certFile)),
      `Failed to load certificate: ${certFile}`,
    );
    const keyFault = `Failed to load private key: ${keyFile}`;
    this.check(
      functions.SSL_CTX_use_PrivateKey_file(handle, cText(keyFile), SSL_FILETYPE_PEM),
      keyFault,
    );
    // The call above accepts any key that has another algorithm than the certificate.
    this.check(functions.SSL_CTX_check_private_key(handle), keyFault);
    functions.SSL_CTX_set_default_passwd_cb_userdata(handle, null);
    password.bytes.fill(0);
  }

  private loadAuthorities({ caFile, caDirectory, systemAuthorities }: TlsSettings): void {
    const { functions } = this.openSsl;
    const fault = "Failed to configure CA certificate(s) file/directory";
    if (systemAuthorities)
      this.check(functions.SSL_CTX_set_default_verify_paths(this.handle), fault);
    if (!caFile && !caDirectory) return;
    this.check(
      functions.SSL_CTX_load_verify_locations(this.handle, cText(caFile), cText(caDirectory)),
      fault,
    );
  }

  private loadTexts({ identity, authorities = [] }: TlsSettings): void {
    const { handle, openSsl } = this;
    const { functions, input } = openSsl;
    const load = (
      kind: "X509" | "PrivateKey",
      text: string,
      use: (read: Pointer) => number | bigint,
    ): void => {
      openSsl.setInput(Buffer.from(text));
      const read = functions[`PEM_read_bio_${kind}`](input, null, null, null) as Pointer | null;
      openSsl.setInput(undefined);
      const result = read === null ? 0 : use(read);
      // The context has taken a reference of its own.
      functions[kind === "X509" ? "X509_free" : "EVP_PKEY_free"](read);
      this.check(Number(result), "Failed to load the certificates derived from the secret");
    };
    const store = functions.SSL_CTX_get_cert_store(handle);
    for (const text of authorities)
      load("X509", text, (it) => functions.X509_STORE_add_cert(store, it));
    if (identity === undefined) return;
    const [own = "", ...others] = identity.chain;
    load("X509", own, (it) => functions.SSL_CTX_use_certificate(handle, it));
    load("PrivateKey", identity.key, (it) => functions.SSL_CTX_use_PrivateKey(handle, it));
    for (const text of others)
      load("X509", text, (it) => functions.SSL_CTX_ctrl(handle, Control.AddToChain, 1, it));
  }

  /**
   * OpenSSL completes a single certificate with its authorities in every handshake. This does it once, and leaves out
   * the root, which the peer has anyway. A chain from the certificate's file stays as it is.
   */
  private completeChain(): void {
    const { SSL_CTX_ctrl } = this.openSsl.functions;
    const chain = new NativeBuffer(8);
    SSL_CTX_ctrl(this.handle, Control.GetChain, 0, chain.address);
    if (chain.bytes.some((byte) => byte !== 0)) return;
    if (SSL_CTX_ctrl(this.handle, Control.BuildChain, SSL_BUILD_CHAIN_FLAG_NO_ROOT, null) > 0)
      this.control(Control.Mode, SSL_MODE_NO_AUTO_CHAIN);
  }

  private setAlgorithms(settings: TlsSettings): void {
    const { versions = defaultVersions, ciphers, ciphersuites } = settings;
    const { functions } = this.openSsl;
    let options = Option.NoSsl3 | Option.NoCompression | Option.NoRenegotiation;
    for (const version of tlsVersions) {
      if (!versions.includes(version)) options |= withoutVersion[version];
    }
    if (settings.preferServerCiphers) options |= Option.CipherServerPreference;
    functions.SSL_CTX_set_options(this.handle, options);
    if (ciphers) {
      this.check(
        functions.SSL_CTX_set_cipher_list(this.handle, cText(ciphers)),
        `Failed to configure ciphers: ${ciphers}`,
      );
    }
    if (ciphersuites) {
      this.check(
        functions.SSL_CTX_set_ciphersuites(this.handle, cText(ciphersuites)),
        `Failed to configure ciphersuites: ${ciphersuites}`,
      );
    }
  }

  private loadDhParams({ dhParamsFile }: TlsSettings): void {
    if (!dhParamsFile) {
      this.control(Control.DhAuto, 1);
      return;
    }
    const { functions } = this.openSsl;
    const fault = `Failed to load DH params file: ${dhParamsFile}`;
    const file = functions.BIO_new_file(cText(dhParamsFile), cText("r"));
    this.check(Number(file), fault);
    const parameters = functions.PEM_read_bio_Parameters(file, null);
    functions.BIO_free(file);
    this.check(Number(parameters), fault);
    const result = functions.SSL_CTX_set0_tmp_dh_pkey(this.handle, parameters);
    if (result <= 0) functions.EVP_PKEY_free(parameters);
    this.check(result, fault);
  }

  private setSessionCache({ sessionCache }: TlsSettings): void {
    const { functions } = this.openSsl;
    if (sessionCache === undefined) {
      this.control(Control.SessionCacheMode, SSL_SESS_CACHE_OFF);
      functions.SSL_CTX_set_options(this.handle, Option.NoTicket);
      functions.SSL_CTX_set_num_tickets(this.handle, 0);
    } else {
      this.control(Control.SessionCacheSize, sessionCache.size);
      functions.SSL_CTX_set_timeout(this.handle, sessionCache.timeoutSeconds);
      // The default is two, and for each one OpenSSL parses the client's certificate again. A resumption brings a new
      // one.
      functions.SSL_CTX_set_num_tickets(this.handle, 1);
    }
  }

  private control(control: Control, value: number): void {
    this.openSsl.functions.SSL_CTX_ctrl(this.handle, control, value, null);
  }

  /** Frees the context and throws if `result` says that a call has failed. */
  private check(result: number, fault: string): void {
    if (result > 0) return;
    const reason = this.openSsl.takeError();
    this.close();
    // OpenSSL says no more than this about an empty key file, or one whose line feeds were lost.
    const hint = reason.includes("DECODER routines::unsupported")
      ? " (the file has no key in PEM format, with a line feed after each line)"
      : "";
    throw new Error(`${fault}: ${reason}${hint}`);
  }
}
