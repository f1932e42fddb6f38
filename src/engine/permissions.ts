/** Installs compiled ACL rules in the engine, which checks commands against them. */
import type { Denial } from "../../assembly/abi.ts";
import type { EngineExports } from "./exports.ts";
import type { EngineMemory } from "./memory.ts";

/** Address of the compiled ACL rules of a user in the engine. */
export type PermissionsHandle = number;

/** Stands for the rules of a user who may do everything. The engine checks nothing then. */
export const unrestricted: PermissionsHandle = 0;

/** ACL rules in the engine: see `assembly/execution/permissions.ts`. */
export class Permissions {
  constructor(
    private readonly modules: { readonly wasm: EngineExports; readonly memory: EngineMemory },
  ) {}

  /** Must be called before the first check. */
  setKeyPermits(table: Uint8Array): void {
    this.modules.memory.write(this.modules.wasm.keyPermitsPtr() >>> 0, table);
  }

  /** Returns undefined when memory is short. */
  add(compiled: Uint8Array): PermissionsHandle | undefined {
    const handle = this.modules.wasm.permissionsNew(compiled.length) >>> 0;
    if (handle === 0) return undefined;
    this.modules.memory.write(handle, compiled);
    return handle;
  }

  /** No client may have these rules any more. */
  remove(handle: PermissionsHandle): void {
    if (handle !== unrestricted) this.modules.wasm.permissionsFree(handle);
  }

  assign(client: number, handle: PermissionsHandle): void {
    this.modules.wasm.clientSetPermissions(client, handle);
  }

  /**
   * Checks a command that exists, without running it. `argument` is the index of what is refused, or 0. Returns
   * undefined when memory is short.
   */
  check(
    handle: PermissionsHandle,
    argv: readonly Uint8Array[],
    database = 0,
  ): { readonly denial: Denial; readonly argument: number } | undefined {
    const { wasm, memory } = this.modules;
    const size = argv.reduce((sum, argument) => sum + 8 + argument.length, 0);
    const base = wasm.replyReserve(size) >>> 0;
    if (base === 0) return undefined;
    const pairs = new Uint32Array(argv.length * 2);
    let at = base + pairs.byteLength;
    for (const [index, argument] of argv.entries()) {
      pairs.set([at, argument.length], index * 2);
      memory.write(at, argument);
      at += argument.length;
    }
    memory.write(base, new Uint8Array(pairs.buffer));
    const denial = wasm.permissionsCheck(handle, argv.length, base, database);
    wasm.replyTrim(size);
    return { denial, argument: wasm.deniedArgument() };
  }
}
