import { Frame } from "../../assembly/abi.ts";
import type { EngineMemory } from "./memory.ts";

/** The region of the engine's memory in which engine calls return byte strings to the host. */
export class OutputRegion {
  constructor(private readonly memory: EngineMemory) {}

  /** Returns a view that is valid until the next call. */
  view(): Uint8Array {
    const { frame } = this.memory;
    return this.memory.view(frame[Frame.OutputPtr]!, frame[Frame.OutputLength]!);
  }

  /** Returns copies of the strings in the region, where each follows its length (u32, little-endian). */
  strings(): Uint8Array[] {
    const output = this.view().slice();
    const view = new DataView(output.buffer);
    const strings: Uint8Array[] = [];
    for (let at = 0; at < output.length;) {
      const length = view.getUint32(at, true);
      strings.push(output.subarray(at + 4, at + 4 + length));
      at += 4 + length;
    }
    return strings;
  }
}
