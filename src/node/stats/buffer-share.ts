/** Scales the host's buffers for writes, such as those for slow replicas and a busy disk, to the node's memory. */
import { bufferBytesMin, bufferShare } from "../../base/limits.ts";
import type { Diagnostics } from "./diagnostics.ts";

/** Returns the bytes that one such buffer may hold. It changes with the node's share of the machine. */
export function bufferShareBytes({ memoryWatch }: Pick<Diagnostics, "memoryWatch">): number {
  return Math.max(Math.floor(memoryWatch.budgetBytes * bufferShare), bufferBytesMin);
}
