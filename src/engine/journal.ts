import { Frame } from "../../assembly/abi.ts";
import type { EngineExports } from "./exports.ts";
import { lend } from "./lend.ts";
import type { EngineMemory } from "./memory.ts";

/** The commands that the engine has written for replicas and the append-only file. */
export class JournalRegion {
  constructor(
    private readonly modules: { readonly wasm: EngineExports; readonly memory: EngineMemory },
  ) {}

  get length(): number {
    return this.modules.memory.frame[Frame.JournalLength]!;
  }

  /** Also in the middle of a transaction or script, where `length` is 0. */
  get wholeLength(): number {
    return this.modules.wasm.journalWholeLength() >>> 0;
  }

  view(): Uint8Array {
    const { memory } = this.modules;
    return memory.view(memory.frame[Frame.JournalPtr]!, memory.frame[Frame.JournalLength]!);
  }

  clear(): void {
    this.modules.wasm.clearJournal();
  }

  /** The database that the stream has selected; -1 if the next write selects one first. */
  get database(): number {
    return this.modules.wasm.journalDatabase();
  }

  forgetDatabase(): void {
    this.modules.wasm.journalForgetDatabase();
  }

  /**
   * Appends a command in RESP to the journal, after a SELECT if `database` differs from the selected one (-1: no
   * SELECT). Returns false when memory is short.
   */
  append(database: number, bytes: Uint8Array): boolean {
    const append = (at: number): number =>
      this.modules.wasm.journalAppend(database, at, bytes.length);
    return lend(this.modules, bytes, append) === 1;
  }
}
