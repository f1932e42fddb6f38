import { httpGarbageBytes, httpHeldBytesMax, httpHeldBytesMin } from "../../base/limits.ts";
import type { ClientLimits } from "./limits.ts";

type Limits = Pick<ClientLimits, "addHolder" | "roomBytes">;

/**
 * Accounts for the total memory held by the HTTP port and its routes: request bodies, replies, events and unsent
 * responses.
 */
export class HttpMemory {
  heldBytes = 0;

  constructor(private readonly limits: Limits) {
    limits.addHolder(() => this.heldBytes);
  }

  /** What the machine has left. Memory that is needed only for a moment must fit in here. */
  get freeBytes(): number {
    return Math.max(this.limits.roomBytes, httpHeldBytesMin - this.heldBytes);
  }

  /** Half of the machine's room, because the runtime frees old buffers late. */
  get bytesMax(): number {
    return Math.min(2 * httpHeldBytesMax, (this.heldBytes + this.freeBytes) / 2);
  }

  /** What the port's bound leaves to replies while they become responses, with all their copies. */
  get workBytes(): number {
    return Math.max(0, 2 * httpHeldBytesMax - httpGarbageBytes - this.heldBytes);
  }

  /** What may still be held. */
  get roomBytes(): number {
    return Math.max(0, this.bytesMax - this.heldBytes);
  }
}

const ofNodes = new WeakMap<Limits, HttpMemory>();

export function httpMemoryOf({ limits }: { readonly limits: Limits }): HttpMemory {
  const memory = ofNodes.get(limits) ?? new HttpMemory(limits);
  ofNodes.set(limits, memory);
  return memory;
}
