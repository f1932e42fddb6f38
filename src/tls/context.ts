/**
 * Chooses the TLS library. The system's OpenSSL is preferred: Redis uses it, so all settings mean the same, and it
 * works inside our own event loop. Without it the runtime's library is used, so that the executable needs nothing else.
 */
import { BuiltInContext } from "./built-in.ts";
import { OpenSslContext } from "./openssl/context.ts";
import { OpenSsl } from "./openssl/library.ts";
import type { TlsContext, TlsSettings } from "./session.ts";

/** Throws an error for the user if a file or a setting is invalid. */
export function createTlsContext(settings: TlsSettings): TlsContext {
  const openSsl = process.env["ATOLL_TLS"] === "built-in" ? undefined : OpenSsl.load();
  return openSsl === undefined
    ? new BuiltInContext(settings)
    : new OpenSslContext(openSsl, settings);
}
