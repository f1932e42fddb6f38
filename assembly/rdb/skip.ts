/**
 * Skips, piece by piece, RDB data that Atoll cannot store: values of unsupported types, and the auxiliary data of
 * modules. The loader does this when `rdb-load-unknown skip` is set.
 *
 *   Module2          module, items
 *   Array            count, 0 | 1 next index, { index, kind, string | i64 | f64 }
 *   ValkeyPathHash   count { path, count { field, value } }
 *   items            { kind, length | f32 | f64 | string }, 0
 */
import { RdbType } from "./format";
import { Loading } from "./read-value-state";
import { RdbReader } from "./reader";

/** Kinds of items that modules store (RDB_MODULE_OPCODE). */
export enum ModuleItem {
  End = 0,
  Signed = 1,
  Unsigned = 2,
  Float = 3,
  Double = 4,
  String = 5,
}

/** Kinds of elements in an array (AR_RDB_TAG). */
enum ArrayItem {
  String = 0,
  Integer = 1,
  Double = 2,
  ShortString = 3,
}

/** Returns whether the format of such a value is known, although Atoll does not have the type. */
export function canSkip(rdbType: u32): bool {
  return (
    rdbType == RdbType.Module2 || rdbType == RdbType.Array || rdbType == RdbType.ValkeyPathHash
  );
}

/** Begins skipping a value, in the same way as other types read theirs: see `Loading` in read-value-state.ts. */
export function beginSkipped(rdbType: u32): bool {
  if (!RdbReader.length()) return false;
  Loading.state = 0;
  Loading.left = rdbType == RdbType.Module2 ? 1 : RdbReader.value;
  if (rdbType != RdbType.Array) return true;
  if (!RdbReader.length()) return false;
  return RdbReader.value == 0 || RdbReader.length();
}

/** Skips one more element. */
export function continueSkipped(): bool {
  switch (Loading.rdbType) {
    case RdbType.Module2:
      if (!skipModuleItem()) return false;
      if (!moduleEnded) Loading.left = 2;
      return true;
    case RdbType.Array:
      return RdbReader.length() && RdbReader.length() && skipArrayItem(RdbReader.value);
    default:
      return skipPathPart();
  }
}

function skipArrayItem(kind: u64): bool {
  if (kind == <u64>ArrayItem.String || kind == <u64>ArrayItem.ShortString) {
    return RdbReader.skipString();
  }
  if (kind > <u64>ArrayItem.ShortString) return RdbReader.corrupt();
  return RdbReader.skip(8);
}

/** Skips the beginning of a path, or one of its fields. `Loading.state` is the number of fields that follow. */
function skipPathPart(): bool {
  if (Loading.state == 0) {
    if (!RdbReader.skipString() || !RdbReader.length()) return false;
    Loading.state = RdbReader.value;
  } else {
    if (!RdbReader.skipString() || !RdbReader.skipString()) return false;
    Loading.state--;
  }
  // The caller subtracts one for each path, after its last field.
  if (Loading.state != 0) Loading.left++;
  return true;
}

/** Whether the item that was skipped last was the end of the module's data. */
export let moduleEnded: bool = false;

/** Skips one item of a module's data. */
export function skipModuleItem(): bool {
  if (!RdbReader.length()) return false;
  moduleEnded = false;
  if (RdbReader.value > <u64>ModuleItem.String) return RdbReader.corrupt();
  switch (<u32>RdbReader.value) {
    case ModuleItem.End:
      moduleEnded = true;
      return true;
    case ModuleItem.Float:
      return RdbReader.skip(4);
    case ModuleItem.Double:
      return RdbReader.skip(8);
    case ModuleItem.String:
      return RdbReader.skipString();
    default:
      return RdbReader.length();
  }
}
