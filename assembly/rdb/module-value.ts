/**
 * Starts reading a module value from an RDB file. Module types that Atoll has built in are loaded; others can only be
 * skipped (see `skip.ts`).
 */

import { LoadStatus } from "../abi";
import { Settings } from "../base/frame";
import { Setting } from "../settings";
import { BLOOM_MODULE, beginBloom } from "./bloom";
import { RdbType } from "./format";
import { beginDocument, JSON_MODULE } from "./json";
import { LoadFault } from "./load-report";
import { Loading } from "./read-value-state";
import { RdbReader } from "./reader";
import { beginSeries, isSeriesFormat } from "./series";
import { beginSkipped } from "./skip";

/** The low bits of a module's identity are the version of its format. */
const VERSION_BITS: u64 = 1023;

/**
 * Sets `Loading.type` for a module that is built in. Otherwise the type stays JSON, whose `continueSkipped` reads past
 * the rest, and `Loading.ptr` stays 0.
 */
export function beginModuleValue(): bool {
  if (!beginSkipped(RdbType.Module2) || !RdbReader.hasBytes(1)) return false;
  const identity = RdbReader.value;
  const version = <u32>(identity & VERSION_BITS);
  const module = identity - version;
  if (isSeriesFormat(module, version)) return beginSeries(version);
  if (module == JSON_MODULE && !beginDocument(version)) return false;
  if (module == BLOOM_MODULE && !beginBloom(version)) return false;
  if (Loading.ptr != 0 || Settings.isOn(Setting.RdbLoadUnknown)) return true;
  LoadFault.detail = identity;
  if (module == BLOOM_MODULE) return RdbReader.refuse(LoadStatus.BadFilter);
  return RdbReader.refuse(module == JSON_MODULE ? LoadStatus.BadDocument : LoadStatus.ModuleData);
}
