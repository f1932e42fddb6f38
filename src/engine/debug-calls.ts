import { latin1 } from "../base/bytes/bytes.ts";
import type { Arguments } from "./arguments.ts";
import type { EngineExports } from "./exports.ts";
import { type InspectOptions, type KeyFacts, keyFactsIn } from "./key-facts.ts";
import type { EngineMemory } from "./memory.ts";
import type { OutputRegion } from "./output.ts";

/** Wraps the engine functions that the DEBUG subcommands call. */
export class DebugCalls {
  constructor(
    private readonly modules: {
      readonly wasm: EngineExports;
      readonly memory: EngineMemory;
      readonly output: OutputRegion;
    },
    private readonly call: Arguments,
  ) {}

  /** DEBUG DIGEST: returns 40 hex digits. */
  digest(): string {
    this.modules.wasm.digest();
    return Buffer.from(this.modules.output.view()).toString("hex");
  }

  /**
   * Returns facts about the key in argument `index` of the current host command, for DEBUG OBJECT.
   * With `serialize` they include its length in an RDB file; with `counts` the lookup counts as a hit or a miss.
   * Returns undefined if there is no such key.
   */
  inspect(index: number, options: InspectOptions = {}): KeyFacts | undefined {
    const { serialize = false, counts = false } = options;
    const found = this.modules.wasm.inspect(index, Number(serialize), Number(counts));
    return found === 0 ? undefined : keyFactsIn(this.modules.output.view());
  }

  /**
   * DEBUG DIGEST-VALUE of argument `index` of the current host command: returns 40 hex digits, which are zeros if there
   * is no such key.
   */
  digestValue(database: number, index: number): string {
    this.modules.wasm.digestValue(database, this.call.addressOf(index), this.call.lengthOf(index));
    return Buffer.from(this.modules.output.view()).toString("hex");
  }

  /**
   * DEBUG POPULATE: creates `count` keys `prefix:N` with values `value:N`, padded with zero bytes or cut to `size` (0:
   * unchanged). Existing keys are kept. Returns false when memory ran out; some keys may exist then.
   */
  populate(database: number, count: number, prefix: string, size: number, nowMs: number): boolean {
    // Redis cuts the prefix to 127 bytes.
    const bytes = latin1(prefix).subarray(0, 127);
    this.modules.memory.write(this.modules.wasm.scratchPtr() >>> 0, bytes);
    return this.modules.wasm.populate(database, count, bytes.length, size, nowMs) === 1;
  }
}
