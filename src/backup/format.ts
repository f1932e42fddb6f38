/**
 * Defines the stored format of a backup: its file names, the pieces into which its data is split, and its manifest.
 * docs/reference/backup-format.md describes the format, which all later releases must be able to read.
 */
import { createCipheriv, createDecipheriv, createHmac } from "node:crypto";
import { zstdDecompressSync } from "node:zlib";
import * as z from "zod/mini";
import { attempt } from "../base/attempt.ts";
import { freeBuffer, latin1 } from "../base/bytes/bytes.ts";
import { SLOT_COUNT } from "../base/redis/hash-slot.ts";
import type { Secret, Secrets } from "../secret/secret.ts";
import { BackupFault, listedMax } from "./store.ts";

/** Of an RDB file. */
export const pieceBytes = 4 * 1024 * 1024;
/** Of a piece that did not become smaller, or of a manifest. */
export const objectBytesMax = pieceBytes + 65_536;
export const MANIFEST = "manifest";
/** An empty object beside the manifest, which records that a checksum has differed. Release 0.5.0 ignores it. */
export const DAMAGE_MARK = "damaged";
export const sourcePattern = /^\w[\w.-]{0,99}$/;
/** The folder of a backup: its number and its ID. */
export const numberPattern = /^(\d{8,15})-[0-9a-f]{32}$/;
export const filePattern = /^(?:manifest|damaged|\d+\.\d{6})(?:\.tmp)?$/;
const tagBytes = 16;

const count = z.int().check(z.gte(0));
const slot = count.check(z.lt(SLOT_COUNT));
const digits = z.string().check(z.regex(/^[0-9a-f]{16,64}$/));
const fileSchema = z.object({
  slots: z.array(z.tuple([slot, slot])),
  keys: count,
  bytes: count,
  /** See `valueBytesOf`. Releases up to 0.5.0 did not write it. */
  valueBytes: z.optional(count),
  pieces: count.check(z.lte(listedMax)),
  storedBytes: count,
  sha256: digits,
});
const manifestSchema = z.object({
  // Format 2 lacks slots. Releases that would empty those slots in a restore refuse to read it.
  format: z.literal([1, 2]),
  isSalvaged: z.optional(z.boolean()),
  id: digits,
  number: count,
  createdMs: count.check(z.lt(8e15)),
  state: digits,
  keep: z.optional(count),
  run: z.optional(digits),
  origin: z.optional(digits),
  key: z.optional(digits),
  files: z.array(fileSchema).check(z.minLength(1)),
  configuration: z.optional(z.string()),
  signature: z.optional(digits),
});

export type StoredFile = z.infer<typeof fileSchema>;
export type Manifest = z.infer<typeof manifestSchema>;

export function totalOf(
  { files }: Manifest,
  field: "keys" | "bytes" | "pieces" | "storedBytes",
): number {
  return files.reduce((sum, file) => sum + file[field], 0);
}

export function folderOf(source: string, { number, id }: Manifest): string {
  return nameIn(source, `${String(number).padStart(8, "0")}-${id}`);
}

export function nameIn(folder: string, name: string): string {
  return folder === "" ? name : `${folder}/${name}`;
}

/** Both count from 0 here. */
export function pieceName(file: number, piece: number): string {
  return `${file + 1}.${String(piece).padStart(6, "0")}`;
}

export function pieceNames({ files }: Manifest): string[] {
  return files.flatMap(({ pieces: length }, file) =>
    Array.from({ length }, (_, piece) => pieceName(file, piece)),
  );
}

export function encodeManifest(manifest: Manifest): Uint8Array {
  const line = JSON.stringify(manifest);
  return latin1(`${line}\n${Bun.SHA256.hash(line, "hex")}\n`);
}

/** Returns the manifest, or a clause that says what is wrong. */
export function decodeManifest(bytes: Uint8Array): Manifest | string {
  const text = new TextDecoder().decode(bytes);
  const [line = ""] = text.split("\n", 1);
  if (text !== `${line}\n${Bun.SHA256.hash(line, "hex")}\n`) return "has a damaged manifest";
  const manifest = attempt(() => z.parse(manifestSchema, JSON.parse(line)));
  const isKnown = manifest !== undefined && totalOf(manifest, "pieces") <= listedMax;
  return isKnown ? manifest : "needs a later release of Atoll";
}

/**
 * Packs and unpacks the pieces of one backup. Its key follows from its random ID, so the place of a piece is a safe
 * nonce.
 */
export class Packer {
  private readonly key: Uint8Array | undefined;

  constructor(
    private readonly id: string,
    private readonly secret: Secret | undefined,
  ) {
    this.key = secret?.derive("pieces of a backup", latin1(id));
  }

  /** Whoever gives a key expects that nobody without it has made or changed the backup. */
  static of(manifest: Manifest, secrets: Secrets | undefined): Packer {
    const secret = secrets?.find(({ fingerprint }) => fingerprint === manifest.key);
    const packer = new Packer(manifest.id, secret);
    const fault = (clause: string): Error => new BackupFault(`Backup ${manifest.number} ${clause}`);
    if (manifest.key === undefined) {
      if (secrets !== undefined)
        throw fault("is not encrypted. If you expect that, leave out --key-file");
    } else if (secrets === undefined) throw fault("is encrypted, and needs --key-file");
    else if (secret === undefined)
      throw fault("is encrypted with a different key from the one in --key-file");
    else if (packer.signed(manifest).signature !== manifest.signature)
      throw fault("has a manifest that was modified after the backup was made");
    return packer;
  }

  signed(manifest: Manifest): Manifest {
    const { secret, id } = this;
    if (secret === undefined) return manifest;
    const { number, createdMs, files } = manifest;
    const text = JSON.stringify([
      number,
      createdMs,
      files.map((file) => [file.slots, file.sha256]),
    ]);
    const hmac = createHmac("sha256", secret.derive("manifest of a backup", latin1(id)));
    return { ...manifest, key: secret.fingerprint, signature: hmac.update(text).digest("hex") };
  }

  /** Returns the stored piece in parts. */
  pack(content: Uint8Array, file: number, piece: number): Uint8Array[] {
    const packed = Bun.zstdCompressSync(content, { level: 1 });
    if (this.key === undefined) return [packed];
    const cipher = createCipheriv("aes-256-gcm", this.key, nonceOf(file, piece));
    const parts = [cipher.update(packed), cipher.final(), cipher.getAuthTag()];
    freeBuffer(packed);
    return parts;
  }

  /** Throws if the piece is damaged. */
  unpack(stored: Uint8Array, file: number, piece: number): Uint8Array {
    let packed = stored;
    if (this.key !== undefined) {
      const cipher = createDecipheriv("aes-256-gcm", this.key, nonceOf(file, piece), {
        authTagLength: tagBytes,
      });
      packed = cipher.setAuthTag(stored.subarray(-tagBytes)).update(stored.subarray(0, -tagBytes));
      cipher.final();
    }
    return zstdDecompressSync(packed, { maxOutputLength: pieceBytes, chunkSize: pieceBytes + 1 });
  }
}

function nonceOf(file: number, piece: number): Uint8Array {
  const nonce = Buffer.alloc(12);
  nonce.writeUInt32BE(file + 1, 4);
  nonce.writeUInt32BE(piece, 8);
  return nonce;
}
