import { Frame } from "../../assembly/abi.ts";
import type { Command } from "../../assembly/command-ids.ts";
import type { EngineExports } from "./exports.ts";
import type { EngineMemory } from "./memory.ts";

/**
 * Callbacks through which the host limits the size of the current client's replies. The engine calls them only when the
 * replies outgrow their usual buffer. That happens in the middle of a command, so they must not run commands or free
 * anything in the engine.
 */
export class ReplyGuard {
  /** Returns how long the replies may become. With `isForScript`, a script gets this one. */
  room: (command: Command, isForScript: boolean) => number = () => Number.POSITIVE_INFINITY;
  /** Called when an error has replaced a reply that was longer. */
  onCut: (command: Command, isForScript: boolean) => void = () => {};
  /** See `assembly/base/guard.ts`. */
  readonly imports = {
    room: (command: Command, isForScript: number): number => this.room(command, isForScript === 1),
    onCut: (command: Command, isForScript: number): void => this.onCut(command, isForScript === 1),
  };
}

/** The replies to the current client. They must be cleared before the engine works for another one. */
export class ReplyRegion {
  constructor(
    private readonly modules: { readonly wasm: EngineExports; readonly memory: EngineMemory },
  ) {}

  get length(): number {
    return this.modules.memory.frame[Frame.ReplyLength]!;
  }

  get address(): number {
    return this.modules.memory.frame[Frame.ReplyPtr]!;
  }

  /** Returns a view of the replies to send, valid until the next call. */
  view(): Uint8Array {
    if (this.uncopiedLength > 0) this.modules.wasm.copyUncopiedReply();
    return this.modules.memory.view(this.address, this.length);
  }

  /** If this is not 0, the replies lie in several places: see `parts`. */
  get uncopiedLength(): number {
    return this.modules.memory.frame[Frame.UncopiedLength]!;
  }

  /**
   * Returns pairs of address and length: the replies up to a value that was not copied, that value, and its line end.
   */
  parts(): number[] {
    const { address, uncopiedLength } = this;
    const headLength = this.length - uncopiedLength - 2;
    const value = this.modules.memory.frame[Frame.UncopiedPtr]!;
    return [address, headLength, value, uncopiedLength, address + headLength + uncopiedLength, 2];
  }

  clear(): void {
    this.modules.memory.frame[Frame.UncopiedLength] = 0;
    this.modules.wasm.clearReplies();
  }

  /** Appends bytes in RESP to the current client's replies. Returns false when memory cannot grow. */
  append(bytes: Uint8Array, length = bytes.length): boolean {
    const target = this.modules.wasm.replyReserve(length) >>> 0;
    if (target === 0) return false;
    this.modules.memory.write(target, bytes, length);
    return true;
  }
}
