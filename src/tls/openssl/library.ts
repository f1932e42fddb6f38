/** The functions of the system's OpenSSL 3 that we call, and the buffers that all sessions share. */
import { dlopen, FFIType, type Pointer, ptr } from "bun:ffi";
import { tlsWriteBytesMax } from "../../base/limits.ts";

const { cstring, i32, i64_fast: long, ptr: pointer, u64_fast: unsigned, void: none } = FFIType;

const signatures = {
  OpenSSL_version: { args: [i32], returns: cstring },
  ERR_get_error: { args: [], returns: unsigned },
  ERR_clear_error: { args: [], returns: none },
  ERR_error_string_n: { args: [unsigned, pointer, unsigned], returns: none },
  X509_verify_cert_error_string: { args: [long], returns: cstring },
  BIO_s_mem: { args: [], returns: pointer },
  BIO_new: { args: [pointer], returns: pointer },
  BIO_new_file: { args: [pointer, pointer], returns: pointer },
  BIO_up_ref: { args: [pointer], returns: i32 },
  BIO_free: { args: [pointer], returns: i32 },
  BIO_read: { args: [pointer, pointer, i32], returns: i32 },
  BIO_ctrl: { args: [pointer, i32, long, pointer], returns: i32 },
  PEM_read_bio_Parameters: { args: [pointer, pointer], returns: pointer },
  PEM_read_bio_X509: { args: [pointer, pointer, pointer, pointer], returns: pointer },
  PEM_read_bio_PrivateKey: { args: [pointer, pointer, pointer, pointer], returns: pointer },
  X509_free: { args: [pointer], returns: none },
  X509_STORE_add_cert: { args: [pointer, pointer], returns: i32 },
  EVP_PKEY_free: { args: [pointer], returns: none },
  TLS_method: { args: [], returns: pointer },
  SSL_CTX_new: { args: [pointer], returns: pointer },
  SSL_CTX_free: { args: [pointer], returns: none },
  SSL_CTX_ctrl: { args: [pointer, i32, long, pointer], returns: long },
  SSL_CTX_set_options: { args: [pointer, unsigned], returns: none },
  SSL_CTX_set_timeout: { args: [pointer, long], returns: none },
  SSL_CTX_set_num_tickets: { args: [pointer, unsigned], returns: i32 },
  SSL_CTX_set_default_passwd_cb_userdata: { args: [pointer, pointer], returns: none },
  SSL_CTX_use_certificate_chain_file: { args: [pointer, pointer], returns: i32 },
  SSL_CTX_use_PrivateKey_file: { args: [pointer, pointer, i32], returns: i32 },
  SSL_CTX_use_certificate: { args: [pointer, pointer], returns: i32 },
  SSL_CTX_use_PrivateKey: { args: [pointer, pointer], returns: i32 },
  SSL_CTX_get_cert_store: { args: [pointer], returns: pointer },
  SSL_CTX_check_private_key: { args: [pointer], returns: i32 },
  SSL_CTX_load_verify_locations: { args: [pointer, pointer, pointer], returns: i32 },
  SSL_CTX_set_default_verify_paths: { args: [pointer], returns: i32 },
  SSL_CTX_set_cipher_list: { args: [pointer, pointer], returns: i32 },
  SSL_CTX_set_ciphersuites: { args: [pointer, pointer], returns: i32 },
  SSL_CTX_set0_tmp_dh_pkey: { args: [pointer, pointer], returns: i32 },
  SSL_new: { args: [pointer], returns: pointer },
  SSL_free: { args: [pointer], returns: none },
  SSL_ctrl: { args: [pointer, i32, long, pointer], returns: long },
  SSL_set_bio: { args: [pointer, pointer, pointer], returns: none },
  SSL_set_verify: { args: [pointer, i32, pointer], returns: none },
  SSL_set_session_id_context: { args: [pointer, pointer, i32], returns: i32 },
  SSL_set_num_tickets: { args: [pointer, unsigned], returns: i32 },
  SSL_set_accept_state: { args: [pointer], returns: none },
  SSL_set_connect_state: { args: [pointer], returns: none },
  SSL_do_handshake: { args: [pointer], returns: i32 },
  SSL_get_error: { args: [pointer, i32], returns: i32 },
  SSL_get_verify_result: { args: [pointer], returns: long },
  SSL_get0_peer_certificate: { args: [pointer], returns: pointer },
  i2d_X509: { args: [pointer, pointer], returns: i32 },
  SSL_read: { args: [pointer, pointer, i32], returns: i32 },
  SSL_write: { args: [pointer, pointer, i32], returns: i32 },
  SSL_shutdown: { args: [pointer], returns: i32 },
} as const;

type Functions = ReturnType<typeof dlopen<typeof signatures>>["symbols"];

// Constants of <openssl/bio.h>.
const BIO_C_SET_BUF_MEM = 114;
const BIO_NOCLOSE = 0;
/** Offsets in BUF_MEM of <openssl/buffer.h>, whose four fields have 64 bits. */
enum BufMem {
  Length = 0,
  Data = 8,
  Max = 16,
  Size = 32,
}

/** The most plaintext that one record has (RFC 8446, 5.1). */
export const recordBytesMax = 16 * 1024;

/** Bytes with an address that does not change. */
export class NativeBuffer {
  readonly bytes: Uint8Array;
  readonly address: Pointer;

  constructor(length: number) {
    this.bytes = new Uint8Array(new ArrayBuffer(length));
    this.address = ptr(this.bytes);
  }
}

export class OpenSsl {
  private static loaded: OpenSsl | undefined;
  /**
   * Queues of ciphertext from and to the peer. Each call of a session leaves them empty, so all sessions share them,
   * and an idle connection has no buffers.
   */
  readonly input: Pointer;
  readonly output: Pointer;
  readonly ciphertext = new NativeBuffer(tlsWriteBytesMax + recordBytesMax);
  /** Undefined while a session uses it: during a long script, others receive input before that call has returned. */
  plaintext: NativeBuffer | undefined;
  /** What `input` reads. This reference keeps it from being collected. */
  inputBytes: Uint8Array | undefined;
  private readonly inputHeader = new NativeBuffer(BufMem.Size);
  private readonly inputFields = new DataView(this.inputHeader.bytes.buffer);

  private constructor(readonly functions: Functions) {
    this.input = functions.BIO_new(functions.BIO_s_mem()) as Pointer;
    this.output = functions.BIO_new(functions.BIO_s_mem()) as Pointer;
  }

  /** Returns undefined if the system does not have the library, or does not allow calling it. */
  static load(): OpenSsl | undefined {
    try {
      OpenSsl.loaded ??= new OpenSsl(dlopen("libssl.so.3", signatures).symbols);
      return OpenSsl.loaded;
    } catch {
      return undefined;
    }
  }

  /**
   * Replaces the content of `input`, without a copy (BIO_set_mem_buf). Nothing may write to that queue, or reset it.
   */
  setInput(bytes: Uint8Array | undefined): void {
    const { inputFields } = this;
    const length = bytes?.length ?? 0;
    const address = bytes === undefined || length === 0 ? 0 : ptr(bytes);
    this.inputBytes = bytes;
    inputFields.setUint32(BufMem.Length, length, true);
    inputFields.setUint32(BufMem.Data, address >>> 0, true);
    inputFields.setUint32(BufMem.Data + 4, Math.floor(address / 2 ** 32), true);
    inputFields.setUint32(BufMem.Max, length, true);
    this.functions.BIO_ctrl(this.input, BIO_C_SET_BUF_MEM, BIO_NOCLOSE, this.inputHeader.address);
  }

  /** Returns the first error since the last call. All must be removed, or they would fail another session. */
  takeError(): string {
    const { functions } = this;
    const text = Buffer.alloc(256);
    functions.ERR_error_string_n(functions.ERR_get_error(), text, text.length);
    functions.ERR_clear_error();
    return text.toString("latin1", 0, text.indexOf(0));
  }
}

/** Returns a text as C expects it; null for an empty one. */
export function cText(text: string | undefined): Buffer | null {
  return text ? Buffer.from(`${text}\0`, "latin1") : null;
}
