/** Passes the table of commands to the engine. */
import { writeLatin1 } from "../base/bytes/bytes.ts";
import type { EngineRow } from "../commands/table.ts";
import type { EngineExports } from "./exports.ts";
import type { EngineMemory } from "./memory.ts";

export function writeCommands(
  { wasm, memory }: { readonly wasm: EngineExports; readonly memory: EngineMemory },
  rows: readonly EngineRow[],
): void {
  let nameBytes = 0;
  for (const row of rows) {
    nameBytes += row.name.length;
    for (const child of row.subcommands) nameBytes += child.name.length;
  }
  let at = wasm.clearCommands(nameBytes) >>> 0;
  if (at === 0) throw new RangeError("not enough memory for the names of the commands");
  const { bytes } = memory;
  const add = (row: EngineRow, parent: number): number => {
    const { name, stat, group, arity, flags, firstKey: first, lastKey: last, step } = row;
    const from = at;
    writeLatin1(bytes, name, from);
    at += name.length;
    return wasm.addCommand(parent, stat, group, from, name.length, arity, flags, first, last, step);
  };
  for (const row of rows) {
    const container = add(row, 0);
    for (const child of row.subcommands) add(child, container);
  }
}
