/**
 * Splits RDB files into the pieces in which a backup is stored, and reads such pieces back as RDB data. The pieces are
 * files in a local folder.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { attempt } from "../base/attempt.ts";
import { freeBuffer } from "../base/bytes/bytes.ts";
import { systemErrorText } from "../io/system-error.ts";
import { type Manifest, type Packer, pieceBytes, pieceName, type StoredFile } from "./format.ts";
import { BackupFault } from "./store.ts";

/** Cuts one RDB file into pieces while it arrives. */
export class PieceWriter {
  private readonly buffer = new Uint8Array(pieceBytes);
  private readonly hasher = new Bun.CryptoHasher("sha256");
  private readonly counts = { bytes: 0, pieces: 0, storedBytes: 0 };
  private length = 0;

  constructor(
    private readonly packer: Packer,
    private readonly file: number,
    private readonly save: (name: string, parts: readonly Uint8Array[]) => void,
  ) {}

  push(bytes: Uint8Array): void {
    for (let at = 0; at < bytes.length;) {
      const part = bytes.subarray(at, at + pieceBytes - this.length);
      this.buffer.set(part, this.length);
      this.length += part.length;
      at += part.length;
      if (this.length === pieceBytes) this.flush();
    }
  }

  end(): Omit<StoredFile, "slots" | "keys"> {
    if (this.length > 0) this.flush();
    freeBuffer(this.buffer);
    return { ...this.counts, sha256: this.hasher.digest("hex") };
  }

  private flush(): void {
    const { counts, file, length } = this;
    const parts = this.packer.pack(this.buffer.subarray(0, length), file, counts.pieces);
    this.save(pieceName(file, counts.pieces++), parts);
    for (const part of parts) {
      this.hasher.update(part);
      counts.storedBytes += part.length;
    }
    freeBuffer(parts[0]!);
    counts.bytes += length;
    this.length = 0;
    collectPieces();
  }
}

/** The runtime would let a hundred megabytes of used pieces pile up. */
export function collectPieces(): void {
  Bun.gc(true);
}

export function readPiece(folder: string, name: string): Uint8Array {
  collectPieces();
  try {
    return readFileSync(join(folder, name));
  } catch (error) {
    throw new BackupFault(`Cannot read ${join(folder, name)}: ${systemErrorText(error)}`);
  }
}

/** Returns true if the pieces are those of the manifest. That needs no key. */
export function areIntact(folder: string, { files }: Manifest, onStep: () => void): boolean {
  return files.every(({ pieces, sha256 }, file) => {
    const hasher = new Bun.CryptoHasher("sha256");
    for (let piece = 0; piece < pieces; piece++) {
      hasher.update(readPiece(folder, pieceName(file, piece)));
      onStep();
    }
    return hasher.digest("hex") === sha256;
  });
}

/** Returns a function that reads one RDB file from a position on. Each chunk is valid until the next one is read. */
export function fileSource(
  folder: string,
  file: number,
  pieces: number,
  packer: Packer,
): (start?: number) => Iterable<Uint8Array> {
  /** The position of each piece that has been reached. The format allows pieces of different lengths. */
  const starts = [0];
  return function* (start = 0) {
    for (let piece = starts.findLastIndex((each) => each <= start); piece < pieces; piece++) {
      const name = pieceName(file, piece);
      const stored = readPiece(folder, name);
      const content = attempt(() => packer.unpack(stored, file, piece));
      if (content === undefined) throw new BackupFault(`${join(folder, name)} is damaged`);
      freeBuffer(stored);
      const position = starts[piece]!;
      starts[piece + 1] = position + content.length;
      try {
        yield content.subarray(Math.max(0, start - position));
      } finally {
        freeBuffer(content);
      }
    }
  };
}
