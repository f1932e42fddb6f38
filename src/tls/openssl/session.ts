/**
 * Implements `TlsSession` for one connection with OpenSSL. All events are reported synchronously, during the call that
 * causes them.
 */
import { type Pointer, ptr } from "bun:ffi";
import type { TlsRole, TlsSession, TlsSessionEvents } from "../session.ts";
import { cText, NativeBuffer, type OpenSsl, recordBytesMax } from "./library.ts";

// Constants of <openssl/ssl.h> and <openssl/bio.h>.
const SSL_ERROR_WANT_READ = 2;
const SSL_ERROR_ZERO_RETURN = 6;
const SSL_CTRL_SET_TLSEXT_HOSTNAME = 55;
const BIO_CTRL_PENDING = 10;
/** SSL_VERIFY_NONE, SSL_VERIFY_PEER, and that with SSL_VERIFY_FAIL_IF_NO_PEER_CERT. */
const verifyModes = { no: 0, optional: 1, yes: 3 };

export class OpenSslSession implements TlsSession {
  /** Null after `close`. */
  private handle: Pointer | null;
  private isEstablished = false;
  private hasEnded = false;
  private fault: string | undefined;

  constructor(
    private readonly openSsl: OpenSsl,
    context: Pointer | null,
    private readonly role: TlsRole,
    private readonly events: TlsSessionEvents,
  ) {
    this.handle = openSsl.functions.SSL_new(context) as Pointer | null;
  }

  begin(): void {
    const { handle, openSsl } = this;
    const { functions, input, output } = openSsl;
    if (handle === null) {
      this.events.onSessionEnd(openSsl.takeError());
      return;
    }
    const { side, peerCheck, serverName } = this.role;
    functions.BIO_up_ref(input);
    functions.BIO_up_ref(output);
    functions.SSL_set_bio(handle, input, output);
    functions.SSL_set_verify(handle, verifyModes[peerCheck], null);
    if (side === "server") {
      // No certificate is checked when a session is resumed. So one from a port that needs none must not be valid on
      // the cluster bus.
      functions.SSL_set_session_id_context(handle, cText(peerCheck), peerCheck.length);
      if (this.role.neverResumes) functions.SSL_set_num_tickets(handle, 0);
      functions.SSL_set_accept_state(handle);
      return;
    }
    if (serverName) functions.SSL_ctrl(handle, SSL_CTRL_SET_TLSEXT_HOSTNAME, 0, cText(serverName));
    functions.SSL_set_connect_state(handle);
    this.continueHandshake();
    this.flush();
    if (this.hasEnded) this.events.onSessionEnd(this.fault);
  }

  receive(bytes: Uint8Array): void {
    if (this.handle === null || this.hasEnded) return;
    const { events } = this;
    // The bytes may complete a record that began in an earlier call.
    const needed = bytes.length + recordBytesMax;
    const direct = this.isEstablished ? events.directInput?.() : undefined;
    this.openSsl.setInput(bytes);
    if (direct !== undefined && direct.lengthMax >= needed) {
      const length = this.decrypt(ptr(direct.bytes) + direct.offset, needed);
      this.flush();
      if (length > 0 && this.handle !== null) events.onDirectInput?.(length);
    } else this.receiveInBuffer(needed);
    if (this.hasEnded && this.handle !== null) events.onSessionEnd(this.fault);
  }

  private receiveInBuffer(needed: number): void {
    const { openSsl, events } = this;
    const wasEstablished = this.isEstablished;
    if (!wasEstablished) this.continueHandshake();
    let buffer = openSsl.plaintext;
    if (buffer === undefined || buffer.bytes.length < needed) buffer = new NativeBuffer(2 * needed);
    const length = this.isEstablished ? this.decrypt(buffer.address, needed) : 0;
    this.flush();
    // The shared queues are empty now, so the receiver may use any session, or close this one.
    openSsl.plaintext = undefined;
    if (this.isEstablished && !wasEstablished && this.handle !== null) events.onEstablished();
    if (length > 0 && this.handle !== null) events.onPlaintext(buffer.bytes.subarray(0, length));
    openSsl.plaintext = buffer;
  }

  send(bytes: Uint8Array, offset: number, length: number): boolean {
    if (this.handle === null || this.fault !== undefined) return true;
    const result = this.openSsl.functions.SSL_write(this.handle, ptr(bytes, offset), length);
    if (result <= 0) this.end(this.openSsl.takeError());
    this.flush();
    if (result <= 0) this.events.onSessionEnd(this.fault);
    return true;
  }

  peerCertificate(): Uint8Array | undefined {
    if (this.handle === null) return undefined;
    const { functions } = this.openSsl;
    const certificate = functions.SSL_get0_peer_certificate(this.handle);
    const length = certificate === null ? 0 : functions.i2d_X509(certificate, null);
    if (length <= 0) return undefined;
    const der = new NativeBuffer(length);
    // The function takes the address of a pointer, which it advances.
    functions.i2d_X509(certificate, BigUint64Array.of(BigInt(der.address)));
    return der.bytes;
  }

  close(done: () => void): void {
    const { handle } = this;
    const { functions } = this.openSsl;
    this.handle = null;
    if (handle !== null && this.isEstablished && this.fault === undefined) {
      functions.SSL_shutdown(handle);
      functions.ERR_clear_error();
    }
    functions.SSL_free(handle);
    this.flush();
    done();
  }

  private continueHandshake(): void {
    const { functions } = this.openSsl;
    const result = functions.SSL_do_handshake(this.handle);
    if (result === 1) this.isEstablished = true;
    else this.onStopped(result);
    functions.ERR_clear_error();
  }

  /** Decrypts all input. Returns the length of the plaintext. */
  private decrypt(address: number, lengthMax: number): number {
    const { functions, input } = this.openSsl;
    let length = 0;
    while (functions.BIO_ctrl(input, BIO_CTRL_PENDING, 0, null) > 0) {
      const result = functions.SSL_read(
        this.handle,
        (address + length) as Pointer,
        lengthMax - length,
      );
      if (result > 0) length += result;
      else this.onStopped(result);
    }
    return length;
  }

  /** Ends the session unless the call that returned `result` only needs more input. */
  private onStopped(result: number): void {
    const { functions } = this.openSsl;
    const error = functions.SSL_get_error(this.handle, result);
    if (error === SSL_ERROR_WANT_READ) return;
    this.end(error === SSL_ERROR_ZERO_RETURN ? undefined : this.faultText());
  }

  /** OpenSSL's error does not say what is wrong with a certificate, so that is added. */
  private faultText(): string {
    const { functions } = this.openSsl;
    const text = this.openSsl.takeError();
    if (!text.endsWith("certificate verify failed")) return text;
    const code = functions.SSL_get_verify_result(this.handle);
    return `${text} (${functions.X509_verify_cert_error_string(code)})`;
  }

  private end(fault: string | undefined): void {
    this.hasEnded = true;
    this.fault = fault;
    this.openSsl.setInput(undefined);
  }

  /** Passes on all output, in one call: the queue must be empty before other code runs. */
  private flush(): void {
    const { functions, output, ciphertext } = this.openSsl;
    const length = functions.BIO_ctrl(output, BIO_CTRL_PENDING, 0, null);
    if (length === 0) return;
    const buffer = length <= ciphertext.bytes.length ? ciphertext : new NativeBuffer(length);
    functions.BIO_read(output, buffer.address, length);
    this.events.onCiphertext(buffer.bytes, length);
  }
}
