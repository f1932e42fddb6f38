/**
 * Handles the auxiliary data that Redis modules store in an RDB file besides their values. Atoll can only skip it:
 *
 *   ModuleAux   module, 2, when, items                               for the module itself
 *   KeyMeta     count, { u32 class, items }                          for the next key (Redis 8.6)
 *
 * The items are described in skip.ts. A class has a name of four characters with six bits each, five bits for a
 * version, and three flags. A record that has only counts of 0 holds nothing: search 2.x writes three into every file.
 */
import { LoadStatus } from "../abi";
import { Settings } from "../base/frame";
import { Setting } from "../settings";
import { LeftOut } from "./left-out";
import { LoadFault } from "./load-report";
import { RdbReader } from "./reader";
import { ModuleItem, moduleEnded, skipModuleItem } from "./skip";

/** The flag of a class whose data may be ignored. */
const MAY_IGNORE: u32 = 1;
/** "META-" as the first five characters of a module's identity. */
const META_PREFIX: u64 = (((((12 << 6) | 4) << 6) | 19) << 12) | 62;

/** How many classes of metadata follow the current one. */
let classesLeft: u64 = 0;
let inItems: bool = false;
/** Whether the current record of a module has held nothing so far, and that module. */
let isBlank: bool = false;
let blankModule: u64 = 0;

export class ModuleData {
  /** Whether a part of the current record is still to be read. */
  @inline static get reading(): bool {
    return inItems || classesLeft > 0;
  }

  static forget(): void {
    inItems = isBlank = false;
    classesLeft = 0;
  }

  static beginAux(): bool {
    if (!RdbReader.length()) return false;
    const module = RdbReader.value;
    if (!RdbReader.length() || !RdbReader.length()) return false;
    blankModule = module;
    inItems = isBlank = true;
    return true;
  }

  static beginKeyMeta(): bool {
    if (!RdbReader.length()) return false;
    classesLeft = RdbReader.value;
    return true;
  }

  /** Reads the next item, or the beginning of the next class. */
  static readSome(): bool {
    if (!inItems) return beginClass();
    if (isBlank) return readBlankItem();
    if (!skipModuleItem()) return false;
    inItems = !moduleEnded;
    return true;
  }
}

/** Leaves any other item than a 0 unread. */
function readBlankItem(): bool {
  const start = RdbReader.at;
  if (!RdbReader.length()) return false;
  const kind = RdbReader.value;
  if (kind == <u64>ModuleItem.End) {
    inItems = isBlank = false;
    return true;
  }
  if (kind == <u64>ModuleItem.Unsigned) {
    if (!RdbReader.length()) return false;
    if (RdbReader.value == 0) return true;
  }
  if (!Settings.isOn(Setting.RdbLoadUnknown)) return refuse(blankModule);
  RdbReader.at = start;
  isBlank = false;
  beginItems();
  return true;
}

function beginItems(): void {
  inItems = true;
  LeftOut.moduleRecords++;
}

function beginClass(): bool {
  if (!RdbReader.skip(4)) return false;
  const spec = load<u32>(RdbReader.at - 4);
  if ((spec & MAY_IGNORE) == 0 && !Settings.isOn(Setting.RdbLoadUnknown)) {
    const version = <u64>(spec >> 3) & 31;
    return refuse((META_PREFIX << 34) | ((<u64>(spec >> 8)) << 10) | version);
  }
  classesLeft--;
  beginItems();
  return true;
}

/** Refuses the file: without its module, this data would be missing from the next file. */
function refuse(module: u64): bool {
  LoadFault.detail = module;
  return RdbReader.refuse(LoadStatus.ModuleAux);
}
