/**
 * Buffers the snapshot output that the host has not consumed yet. It is kept in blocks, so that the buffer can grow
 * without copying.
 *
 * Records are written to the end of `main`. While a big value is partly written there, other records that must be
 * saved are written to `side`, which is appended to `main` after the value.
 *
 * When the allocator has no room for `main`, it moves to the spare region (`rdb/writer.ts`) until the host takes it.
 */
import { ByteStream } from "../base/frame";
import { alloc, canBorrow, free, resize } from "../base/memory";
import { isSpare, releaseSpare } from "../base/pages";
import { crc64 } from "../rdb/crc64";

/** When `main` or `side` reaches this length, its contents become a block and it starts again empty. */
const BLOCK_BYTES: usize = 1 << 20;

/** A finished piece of output in a linked list. The record takes 12 bytes. */
@unmanaged
class Block {
  next: usize;
  base: usize;
  length: usize;

  @inline static at(ptr: usize): Block {
    return changetype<Block>(ptr);
  }
}

const mainPointer: usize = memory.data(16, 16);
const sidePointer: usize = memory.data(16, 16);

let first: usize = 0;
let last: usize = 0;
let sideFirst: usize = 0;
let sideLast: usize = 0;
/** Bytes in the blocks before `main`. */
let blockBytes: usize = 0;
/** Bytes in the blocks of `side`. */
let sideBytes: usize = 0;
/** The length of the block that is in the spare region, or 0. */
let spareBlockBytes: usize = 0;
let checksum: u64 = 0;

export class SnapshotOutput {
  @inline static get main(): ByteStream {
    return changetype<ByteStream>(mainPointer);
  }
  @inline static get side(): ByteStream {
    return changetype<ByteStream>(sidePointer);
  }

  /** Bytes that the host can take. */
  @inline static get waiting(): usize {
    return blockBytes + SnapshotOutput.main.length;
  }
  /** All bytes allocated for the output. */
  static get bytes(): usize {
    const main = SnapshotOutput.main;
    const mainBytes: usize = isSpare(main.base) ? 0 : main.capacity;
    const streams = mainBytes + SnapshotOutput.side.capacity;
    return blockBytes - spareBlockBytes + sideBytes + streams;
  }
  static get usesSpare(): bool {
    return spareBlockBytes != 0 || isSpare(SnapshotOutput.main.base);
  }
  @inline static get hasBlocks(): bool {
    return first != 0;
  }
  /** The checksum of the bytes that the host has taken. After `end`, it includes `main`. */
  @inline static get checksum(): u64 {
    return checksum;
  }
  /** The bytes that the host takes next. */
  @inline static get base(): usize {
    return first != 0 ? Block.at(first).base : SnapshotOutput.main.base;
  }
  @inline static get length(): usize {
    return first != 0 ? Block.at(first).length : SnapshotOutput.main.length;
  }

  static begin(): void {
    checksum = 0;
  }

  /** Must be called after a record, or a part of one, was written. Returns false when memory is short. */
  static written(toSide: bool): bool {
    const stream = toSide ? SnapshotOutput.side : SnapshotOutput.main;
    return stream.length < BLOCK_BYTES || isSpare(stream.base) || seal(toSide);
  }

  /** Appends `side` to `main`. Returns false when memory is short. */
  static appendSide(): bool {
    if (sideFirst == 0 && SnapshotOutput.side.length == 0) return true;
    if (!seal(false) || !seal(true)) return false;
    if (first == 0) first = sideFirst;
    else Block.at(last).next = sideFirst;
    last = sideLast;
    blockBytes += sideBytes;
    sideBytes = 0;
    sideFirst = 0;
    sideLast = 0;
    return true;
  }

  /** Must be called after the host has taken the bytes at `base`. */
  static dropFirst(): void {
    checksum = crc64(checksum, SnapshotOutput.base, <i32>SnapshotOutput.length);
    if (first == 0) {
      if (isSpare(SnapshotOutput.main.base)) dropStream(SnapshotOutput.main);
      else SnapshotOutput.main.clear();
      return;
    }
    const block = Block.at(first);
    blockBytes -= block.length;
    first = block.next;
    if (first == 0) last = 0;
    freeBytes(block.base);
    free(changetype<usize>(block));
  }

  /** Adds `main` to the checksum, just before the checksum is written. The host must already have taken all blocks. */
  static end(): void {
    const main = SnapshotOutput.main;
    checksum = crc64(checksum, main.base, <i32>main.length);
  }

  static drop(): void {
    dropBlocks(first);
    dropBlocks(sideFirst);
    first = 0;
    last = 0;
    sideFirst = 0;
    sideLast = 0;
    blockBytes = 0;
    sideBytes = 0;
    dropStream(SnapshotOutput.main);
    dropStream(SnapshotOutput.side);
  }
}

/** Makes a block of the stream's content. Returns false when memory is short. */
function seal(toSide: bool): bool {
  const stream = toSide ? SnapshotOutput.side : SnapshotOutput.main;
  if (stream.length == 0) return true;
  if (!canBorrow(offsetof<Block>())) return false;
  const ptr = alloc(offsetof<Block>());
  const block = Block.at(ptr);
  block.next = 0;
  // Release the unused capacity, which would otherwise be counted as data. A large allocation shrinks without a copy.
  const isLong = stream.length >= BLOCK_BYTES && !isSpare(stream.base);
  if (isSpare(stream.base)) spareBlockBytes = stream.length;
  block.base = isLong ? resize(stream.base, stream.length, stream.length) : stream.base;
  block.length = stream.length;
  const before = toSide ? sideLast : last;
  if (before != 0) Block.at(before).next = ptr;
  if (toSide) {
    if (sideFirst == 0) sideFirst = ptr;
    sideLast = ptr;
    sideBytes += stream.length;
  } else {
    if (first == 0) first = ptr;
    last = ptr;
    blockBytes += stream.length;
  }
  stream.base = 0;
  stream.length = 0;
  stream.capacity = 0;
  return true;
}

function freeBytes(base: usize): void {
  if (isSpare(base)) {
    spareBlockBytes = 0;
    releaseSpare();
  } else free(base);
}

function dropBlocks(ptr: usize): void {
  while (ptr != 0) {
    const block = Block.at(ptr);
    const next = block.next;
    freeBytes(block.base);
    free(ptr);
    ptr = next;
  }
}

function dropStream(stream: ByteStream): void {
  freeBytes(stream.base);
  stream.base = 0;
  stream.length = 0;
  stream.capacity = 0;
}
