/**
 * Recognises the forms of TS.ALTER that restore or free hidden time series samples. They are treated specially because
 * they are needed most when the server is out of memory.
 */
import { Arg, argc } from "../base/frame";
import { Command, CommandFlag } from "../command-ids";
import { CommandRow } from "../command-table";

export function isRetentionChange(row: CommandRow): bool {
  if (row.id != Command.TsAlter || (argc != 4 && argc != 6)) return false;
  for (let index: u32 = 2; index < argc; index += 2) {
    const frees = Arg.is(index, "hidden") && Arg.is(index + 1, "free");
    if (!frees && !Arg.is(index, "retention")) return false;
  }
  return true;
}

/** Returns the flags of the current command. A change of the retention also runs above `maxmemory`. */
export function flagsOfCall(row: CommandRow): u32 {
  return isRetentionChange(row) ? row.flags & ~(<u32>CommandFlag.DenyOom) : row.flags;
}
