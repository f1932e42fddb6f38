/** Reads the items of a module's value, each of which begins with its kind. */
import { ModuleItem, RdbDamage } from "../rdb/format.ts";
import type { RdbInput } from "../rdb/input.ts";

export function expectItem(input: RdbInput, kind: ModuleItem): RdbInput {
  if (input.length() !== kind) throw new RdbDamage();
  return input;
}

export function readUnsigned(input: RdbInput): bigint {
  return expectItem(input, ModuleItem.Unsigned).exactLength();
}

export function readDouble(input: RdbInput): number {
  return expectItem(input, ModuleItem.Double).bytes(8).readDoubleLE();
}
