/** Scales the host's buffers for writes, such as those for slow replicas and a busy disk, to the node's memory. */
import { bufferBytesMin, bufferShare } from "../../base/limits.ts";
import type { Diagnostics } from "./diagnostics.ts";

/** Returns the bytes that one such buffer may hold. It changes with the node's share of the machine. */
export function bufferShareBytes({ memoryWatch }: Pick<Diagnostics, "memoryWatch">): number {
  return Math.max(Math.floor(memoryWatch.budgetBytes * bufferShare), bufferBytesMin);
}

/** Less garbage than this is not worth the pause of a collection. */
const garbageBytesMin = 4 * 1024 * 1024;

/** Returns how much garbage the host may leave uncollected. There is a limit once the data takes half of the budget. */
export function spareGarbageBytes(
  diagnostics: Pick<Diagnostics, "memoryWatch">,
  usedBytes: number,
): number {
  if (usedBytes < diagnostics.memoryWatch.budgetBytes / 2) return Infinity;
  return Math.max(bufferShareBytes(diagnostics) / 2, garbageBytesMin);
}
