/**
 * A sealed link is an authenticated connection over any byte stream: both ends prove that they know a shared secret,
 * and each later record carries an authentication tag. Version 1 encrypts nothing. In version 2, the connecting side
 * starts TLS after the answer, and the records travel inside it. The caller owns the socket, and must close links whose
 * handshake takes longer than `sealHandshakeMsMax`. Sizes below are in bytes.
 *
 *     connecting side                                      listening side
 *     hello: "ATsl", version (1), random (32)        →
 *                                                    ←     hello: "ATsl", version (1), random (32)
 *     offer: site (32), two proofs (32 each)         →
 *                                                    ←     answer: verdict (1), proof (32)
 *     record: length (4), bytes, tag (32)            ↔
 *
 * A hello has the same size in all versions. The first hello gives the highest version that its sender supports, and
 * the second gives the version to use. A proof is an HMAC of all preceding bytes, with a key derived from a secret, the
 * purpose and the role. The offer contains one proof per secret, so any secret that both ends know is enough.
 *
 * A tag is an HMAC of the number of earlier records in that direction (8), the length and the bytes. Its key is derived
 * from the secret, the whole handshake and the sender's role. Numbers are big-endian.
 */
import { ByteSink } from "../base/bytes/byte-sink.ts";
import { concat, latin1, uint32At, writeUint32 } from "../base/bytes/bytes.ts";
import { secretsMax } from "./limits.ts";
import { KEY_BYTES, randomBytes, type Secret, type Secrets } from "./secret.ts";

export type Role = "connecting" | "listening";

export interface SealOptions {
  readonly role: Role;
  readonly secrets: Secrets;
  /** Such as "bus" or "box". To an end with another purpose, the secret is wrong. */
  readonly purpose: string;
  /** Both ends must have the same, or both none. */
  readonly site?: string | undefined;
  /** The owner starts TLS when `usesTls` is true. */
  readonly offersTls?: boolean;
  /** A longer record from the other end is a fault. */
  readonly recordBytesMax: number;
}

export type SealFault = "no-secret" | "wrong-secret" | "other-site" | "altered";

/** Each follows the name or address of the other end in a sentence. */
export const faultTexts: Readonly<Record<SealFault, string>> = {
  "no-secret": "has no secret",
  "wrong-secret": "has another secret",
  "other-site": "belongs to another site",
  altered: "sent a message that was altered on its way",
};

export interface Received {
  /** Bytes of the handshake. Send them first, also if there is a fault. */
  reply?: Uint8Array;
  /** The contents of records with a right tag. They are valid until the next `receive`, and as long as its chunk is. */
  readonly records: Uint8Array[];
  /** Close the link after `records`. It accepts nothing more. */
  fault?: SealFault;
}

const MAGIC = latin1("ATsl");
const Version = { clear: 1, tls: 2 } as const;
const HELLO_BYTES = MAGIC.length + 1 + KEY_BYTES;
const TAG_BYTES = 32;
const LENGTH_BYTES = 4;
/** What a record adds to its bytes. */
export const SEAL_BYTES = LENGTH_BYTES + TAG_BYTES;
const COUNTER_BYTES = 8;
const stepBytes = {
  hello: HELLO_BYTES,
  offer: TAG_BYTES * (1 + secretsMax),
  answer: 1 + TAG_BYTES,
};
const HandshakeResult = { accepted: 0, wrongSecret: 1, otherSite: 2 } as const;
const heldBytesKept = 16 * 1024;

/** Returns true if a stream that starts with these bytes may be a sealed one. One byte tells it from the open bus. */
export function startsSealed(bytes: Uint8Array): boolean {
  return MAGIC.every((byte, at) => at >= bytes.length || bytes[at] === byte);
}

export class SealedLink {
  /** The secret that both ends have proved. Undefined until then. */
  secret: Secret | undefined;
  /** The connecting side sends this when the connection is open. The listening side waits. */
  readonly hello = concat([MAGIC, Uint8Array.of(Version.clear), randomBytes(KEY_BYTES)]);
  /** The hello of the other end, once it has come. */
  otherHello: Uint8Array | undefined;
  private step: keyof typeof stepBytes | "records" | "ended" = "hello";
  /** The handshake so far. */
  private transcript: Uint8Array = new Uint8Array(0);
  /** The first part of a step or a record. */
  private readonly held = new ByteSink();
  private sending: Tagger | undefined;
  private receiving: Tagger | undefined;

  constructor(private readonly options: SealOptions) {
    if (options.offersTls) this.hello[MAGIC.length] = Version.tls;
  }

  /** True if both ends have offered it. The proofs cover that, so nobody between them can change it. */
  get usesTls(): boolean {
    return this.options.offersTls === true && (this.otherHello?.[MAGIC.length] ?? 0) >= Version.tls;
  }

  get bufferBytes(): number {
    return this.held.buffer.length;
  }

  /** Returns the record to send. Only for a link that has its `secret`. */
  seal(bytes: Uint8Array): Uint8Array {
    // Unlike a new array, this needs no allocation by the system.
    const record = Buffer.allocUnsafe(SEAL_BYTES + bytes.length);
    this.sealInto(bytes, record, 0);
    return record;
  }

  /** Writes the record into `target`, and returns its end. */
  sealInto(bytes: Uint8Array, target: Uint8Array, at: number): number {
    writeUint32(target, at, bytes.length);
    target.set(bytes, at + LENGTH_BYTES);
    target.set((this.sending as Tagger).next(bytes), at + LENGTH_BYTES + bytes.length);
    return at + SEAL_BYTES + bytes.length;
  }

  /** Does the same without a copy of the bytes. */
  sealInParts(bytes: Uint8Array): Uint8Array[] {
    const sending = this.sending as Tagger;
    const tag = sending.next(bytes).slice();
    return [sending.length.slice(), bytes, tag];
  }

  /** Takes the next bytes of the stream, cut anywhere. */
  receive(chunk: Uint8Array): Received {
    const received: Received = { records: [] };
    const { held } = this;
    // The usual chunk is one record. An idle server interprets its code, so that each call counts.
    const { length } = chunk;
    const isRecord = this.step === "records" && held.length === 0 && length === recordBytes(chunk);
    if (isRecord && length <= this.options.recordBytesMax)
      return this.end(received, this.onRecord(chunk, received));
    for (let at = 0; at < length && this.step !== "ended";) {
      let rest = chunk.subarray(at);
      // Most chunks are whole records, which need no copy.
      if (held.length === 0 && rest.length >= this.neededBytes(rest)) {
        rest = rest.subarray(0, this.neededBytes(rest));
        at += rest.length;
      } else {
        const missing = this.neededBytes(held.buffer.subarray(0, held.length)) - held.length;
        held.append(rest.subarray(0, missing));
        at += missing;
        rest = held.buffer.subarray(0, held.length);
      }
      this.end(received, this.take(rest, received));
    }
    return received;
  }

  /** Ends the link if there is a fault. */
  private end(received: Received, fault: SealFault | undefined): Received {
    if (fault === undefined) return received;
    received.fault = fault;
    this.step = "ended";
    return received;
  }

  /** Returns the size of the step or record that starts with `start`, as far as that shows it. */
  private neededBytes(start: Uint8Array): number {
    const { step } = this;
    if (step !== "records" && step !== "ended") return stepBytes[step];
    return start.length < LENGTH_BYTES ? LENGTH_BYTES : recordBytes(start);
  }

  /** Looks at the start of a step or record, and handles it if it is whole. */
  private take(bytes: Uint8Array, received: Received): SealFault | undefined {
    const { step, held } = this;
    if (step === "hello" && !startsSealed(bytes)) {
      // This tells a node without a secret why its link ends.
      if (this.options.role === "listening") received.reply = this.hello;
      return "no-secret";
    }
    const needed = this.neededBytes(bytes);
    if (step === "records" && needed > LENGTH_BYTES + this.options.recordBytesMax + TAG_BYTES)
      return "altered";
    if (bytes.length < needed) return undefined;
    const whole = held.length > 0 && needed <= heldBytesKept ? bytes.slice() : bytes;
    // A buffer that `whole` still shows is given up.
    if (held.length > 0) held.clear(heldBytesKept);
    if (step === "records") return this.onRecord(whole, received);
    if (step === "hello") return this.onHello(whole, received);
    return step === "offer" ? this.onOffer(whole, received) : this.onAnswer(whole);
  }

  private onHello(hello: Uint8Array, received: Received): SealFault | undefined {
    const { role, secrets } = this.options;
    this.otherHello = Uint8Array.from(hello);
    const version = hello[MAGIC.length]!;
    if (role === "listening") {
      if (version < Version.clear) return "altered";
      if (!this.usesTls) this.hello[MAGIC.length] = Version.clear;
      this.transcript = concat([hello, this.hello]);
      this.step = "offer";
      received.reply = this.hello;
      return undefined;
    }
    if (version < Version.clear || version > this.hello[MAGIC.length]!) return "altered";
    const site = this.siteDigest();
    this.transcript = concat([this.hello, hello, site]);
    const proofs = Array.from({ length: secretsMax }, (_, index) => {
      const secret = secrets[index];
      return secret === undefined ? randomBytes(TAG_BYTES) : this.proof(secret, role);
    });
    this.note(...proofs);
    this.step = "answer";
    received.reply = concat([site, ...proofs]);
    return undefined;
  }

  private onOffer(offer: Uint8Array, received: Received): SealFault | undefined {
    const [site, ...proofs] = Array.from({ length: 1 + secretsMax }, (_, index) =>
      offer.subarray(index * TAG_BYTES, (index + 1) * TAG_BYTES),
    ) as [Uint8Array, ...Uint8Array[]];
    this.note(site);
    const secret = this.provenBy(proofs, "connecting");
    if (secret === undefined) {
      // A stranger gets nothing to test guesses with.
      received.reply = concat([
        Uint8Array.of(HandshakeResult.wrongSecret),
        new Uint8Array(TAG_BYTES),
      ]);
      return "wrong-secret";
    }
    const isSameSite = crypto.timingSafeEqual(site, this.siteDigest());
    const verdict = Uint8Array.of(
      isSameSite ? HandshakeResult.accepted : HandshakeResult.otherSite,
    );
    this.note(...proofs, verdict);
    const proof = this.proof(secret, "listening");
    received.reply = concat([verdict, proof]);
    return isSameSite ? this.establish(secret, proof) : "other-site";
  }

  private onAnswer(answer: Uint8Array): SealFault | undefined {
    const proof = answer.subarray(1);
    this.note(answer.subarray(0, 1));
    const secret = this.provenBy([proof], "listening");
    if (secret === undefined) return "wrong-secret";
    return answer[0] === HandshakeResult.accepted ? this.establish(secret, proof) : "other-site";
  }

  private onRecord(record: Uint8Array, received: Received): SealFault | undefined {
    const end = record.length - TAG_BYTES;
    const bytes = record.subarray(LENGTH_BYTES, end);
    const tag = (this.receiving as Tagger).next(bytes);
    if (!crypto.timingSafeEqual(tag, record.subarray(end))) return "altered";
    received.records.push(bytes);
    return undefined;
  }

  private establish(secret: Secret, lastProof: Uint8Array): undefined {
    this.note(lastProof);
    const { role, purpose } = this.options;
    const taggerOf = (sender: Role): Tagger =>
      new Tagger(secret.derive(`records ${sender} ${purpose}`, this.transcript));
    this.sending = taggerOf(role);
    this.receiving = taggerOf(role === "connecting" ? "listening" : "connecting");
    this.secret = secret;
    this.step = "records";
  }

  /** Returns the newest of our secrets for which one of the proofs is right. */
  private provenBy(proofs: readonly Uint8Array[], role: Role): Secret | undefined {
    return this.options.secrets.findLast((secret) => {
      const right = this.proof(secret, role);
      return proofs.some((proof) => crypto.timingSafeEqual(proof, right));
    });
  }

  private proof(secret: Secret, role: Role): Uint8Array {
    const key = secret.derive(`proof ${role} ${this.options.purpose}`);
    return new Bun.CryptoHasher("sha256", key).update(this.transcript).digest();
  }

  private siteDigest(): Uint8Array {
    return new Bun.CryptoHasher("sha256", MAGIC).update(latin1(this.options.site ?? "")).digest();
  }

  private note(...parts: Uint8Array[]): void {
    this.transcript = concat([this.transcript, ...parts]);
  }
}

/** Returns the size of the record that starts with these bytes. */
function recordBytes(start: Uint8Array): number {
  return LENGTH_BYTES + uint32At(start, 0) + TAG_BYTES;
}

/** Computes the tags of one direction. */
class Tagger {
  private count = 0;
  private readonly head = new Uint8Array(COUNTER_BYTES + LENGTH_BYTES);
  private readonly fields = new DataView(this.head.buffer);
  /** The field with the length of the latest record. */
  readonly length = this.head.subarray(COUNTER_BYTES);
  /** The runtime wants room for its longest digest. */
  private readonly digest = new Uint8Array(2 * TAG_BYTES);
  private readonly tag = this.digest.subarray(0, TAG_BYTES);
  private readonly keyed: Bun.CryptoHasher;

  constructor(key: Uint8Array) {
    this.keyed = new Bun.CryptoHasher("sha256", key);
  }

  /** The result is valid until the next call. */
  next(bytes: Uint8Array): Uint8Array {
    const { fields } = this;
    fields.setUint32(0, this.count / 2 ** 32);
    fields.setUint32(4, this.count++);
    fields.setUint32(COUNTER_BYTES, bytes.length);
    this.keyed.copy().update(this.head).update(bytes).digest(this.digest);
    return this.tag;
  }
}
