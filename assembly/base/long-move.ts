/** Moves a long value to another allocation without holding it twice in the system's memory. */
import { isMemoryTight } from "./pages";
import { systemPagePages } from "./residency";
import { release } from "./views";

/** A multiple of every size of the system's pages. */
const PIECE_BYTES: usize = 256 << 10;
const LONG_BYTES: usize = 4 << 20;

/** Returns whether `moveLong` is possible and worth its system calls. Ask this after allocating the target. */
export function isLongMove(length: usize): bool {
  return length >= LONG_BYTES && isMemoryTight && systemPagePages != 0;
}

/** Copies piece by piece, and returns each piece of the source to the system, so that its content is lost. */
export function moveLong(target: usize, source: usize, length: usize): void {
  for (let done: usize = 0; done < length;) {
    const from = source + done;
    const piece = min(PIECE_BYTES - (from % PIECE_BYTES), length - done);
    memory.copy(target + done, from, piece);
    if (piece == PIECE_BYTES) release(from, piece);
    done += piece;
  }
}
