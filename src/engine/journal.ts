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

  /**
   * Records for each slot where its last write ends in the replication stream. `journalOffset` is the offset of the
   * journal's first byte. A durable primary must call this before each `clear`.
   */
  markWrites(journalOffset: number): void {
    this.modules.wasm.markWrites(journalOffset);
  }

  forgetWrites(): void {
    this.modules.wasm.forgetWrites();
  }

  /**
   * Returns the offset after the last write that the client's replies in the reply region could reveal, or -1 if they
   * could reveal any write.
   */
  revealedOffset(client: number, journalOffset: number): number {
    return this.modules.wasm.revealedOffset(client, journalOffset);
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
