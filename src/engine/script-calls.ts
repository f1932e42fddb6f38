/** Wraps the engine functions that the host calls while it runs a Lua script. */
import { latin1 } from "../base/bytes/bytes.ts";
import type { EngineExports } from "./exports.ts";
import type { EngineMemory } from "./memory.ts";

/** The engine does not store the declared flags of a script or function whose name is this long or longer. */
const nameLengthMax = 256;

/** The host's part in a running script: see `assembly/execution/script-calls.ts`. */
export class ScriptCalls {
  /** What the bridge to Lua imports: see `assembly/lua/engine.ts`. */
  readonly imports: Bun.WebAssembly.ModuleImports;
  /** The journal may contain commands that are not for all its readers. Who takes the journal resets this. */
  hasTargets = false;

  constructor(
    private readonly modules: { readonly wasm: EngineExports; readonly memory: EngineMemory },
  ) {
    this.imports = modules.wasm as unknown as Bun.WebAssembly.ModuleImports;
  }

  /** Writes the reply to a script's host command. Returns its address; 0 when memory is short. */
  reply(bytes: Uint8Array): number {
    const address = this.modules.wasm.replyReserve(bytes.length) >>> 0;
    if (address !== 0) this.modules.memory.write(address, bytes);
    return address;
  }

  get hasWritten(): boolean {
    return this.modules.wasm.scriptHasWritten() === 1;
  }

  /** The database that the running script has selected. */
  get database(): number {
    return this.modules.wasm.scriptDatabase();
  }

  /** Sets who receives the following writes: a sum of `JournalTarget` bits. */
  setTargets(targets: number): void {
    this.hasTargets = true;
    this.modules.wasm.setJournalTargets(targets);
  }

  /** Tells the checks of commands which `ScriptFlag` bits a script or function has; 0 when it is removed. */
  declare(kind: "script" | "function", name: string, flags: number): void {
    const { wasm, memory } = this.modules;
    const at = wasm.scratchPtr();
    const bytes = latin1(name.slice(0, nameLengthMax));
    memory.write(at, bytes);
    wasm.scriptDeclare(kind === "function" ? 1 : 0, at, bytes.length, flags);
  }

  /**
   * Called before other clients are served. Makes the arguments of the caller's command readable again
   * (`Engine.arguments.copies`), until the next call.
   */
  showCaller(): void {
    this.modules.wasm.scriptShowCaller();
  }

  /** Runs `take` while the journal shows the writes before the script, or before its transaction. */
  withEarlierWrites(take: () => void): void {
    const { hasTargets } = this;
    this.modules.wasm.journalShowComplete();
    take();
    this.hasTargets = hasTargets;
  }

  /** Called after other clients were served, and the caller's earlier replies have been sent. */
  continue(): void {
    this.modules.wasm.scriptContinue();
  }

  end(): void {
    this.modules.wasm.scriptEnd();
  }
}
