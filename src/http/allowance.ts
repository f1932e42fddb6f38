/**
 * Accounts for the replies that the REST API and the dashboard buffer, so that they stay within the memory budget of
 * the HTTP port.
 */
import { modestClientBytes } from "../base/limits.ts";
import type { BareNode } from "../node/bare-node.ts";
import { HttpMemory, httpMemoryOf } from "../node/clients/http-memory.ts";

/**
 * A reply reserves the memory of its response, too. For a moment there is one more copy, in the engine or in pieces.
 */
const heldCopies = 2;

/** How many bytes of replies may be held. */
export class Allowance {
  takenBytes = 0;

  constructor(
    private readonly bytesMax: number,
    private readonly whole?: Allowance | HttpMemory,
  ) {}

  get roomBytes(): number {
    return Math.min(this.bytesMax - this.takenBytes, this.roomOfWhole);
  }

  /** True if memory is the tighter bound now. */
  get isShortOfMemory(): boolean {
    const { whole } = this;
    if (this.roomOfWhole >= this.bytesMax - this.takenBytes) return false;
    return whole instanceof Allowance ? whole.isShortOfMemory : true;
  }

  private get roomOfWhole(): number {
    const { whole } = this;
    if (!(whole instanceof HttpMemory)) return whole?.roomBytes ?? Number.POSITIVE_INFINITY;
    const passingBytes = Math.min(whole.freeBytes, whole.workBytes);
    const room = Math.min(whole.roomBytes / heldCopies, passingBytes / (heldCopies + 1));
    // Short replies always pass.
    return Math.max(Math.floor(room), modestClientBytes - this.takenBytes);
  }

  take(bytes: number): boolean {
    if (bytes > this.roomBytes) return false;
    this.add(bytes);
    return true;
  }

  /** Returns what was taken to the whole. */
  release(): void {
    this.add(-this.takenBytes);
  }

  private add(bytes: number): void {
    const { whole } = this;
    // A part may be released after its whole.
    const change = Math.max(bytes, -this.takenBytes);
    this.takenBytes += change;
    if (whole instanceof HttpMemory) whole.heldBytes += heldCopies * change;
    else whole?.add(change);
  }
}

/** Counts a response until its connection does. Other responses may be built before that. */
export function holdForTurn(node: BareNode, bytes: number): void {
  if (bytes <= modestClientBytes) return;
  const memory = httpMemoryOf(node);
  memory.heldBytes += bytes;
  node.system.soon(() => (memory.heldBytes -= bytes));
}
