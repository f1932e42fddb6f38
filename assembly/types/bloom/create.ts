/**
 * BF.RESERVE, and the options of a new filter. Whichever command creates a filter, it is journaled as a BF.RESERVE with
 * every option spelled out, because the server that replays it may have different defaults.
 */
import { ValueType } from "../../abi";
import { Arg, argc, Settings } from "../../base/frame";
import { Journal } from "../../keyspace/journal";
import { currentDatabase, rejectType } from "../../keyspace/keyspace";
import { ParseArg } from "../../protocol/arguments";
import { parseDouble, parsedDouble, writeDouble17 } from "../../protocol/double";
import { parsedInt64 } from "../../protocol/number";
import { replyError, replyOk, replyOutOfMemory } from "../../protocol/reply";
import { Setting } from "../../settings";
import {
  addLayer,
  bloomFree,
  draft,
  draftLayer,
  FilterOption,
  newFilter,
} from "../../structures/bloom/filter";
import { findForWrite, mayTake, storeFilter } from "./common";

export const TOO_LARGE =
  "ERR a layer of the filter would exceed 512 MB, or its error rate would be too small";
const CAPACITY_MAX: i64 = 1 << 30;
const EXPANSION_MAX: i64 = 32768;
/** A higher rate is lowered to this. */
const ERROR_RATE_MAX: f64 = 0.25;

const rateText: usize = memory.data(64, 16);

/** The options of the filter that the current command may create. The parsers return false after an error reply. */
export class Wanted {
  static errorRate: f64 = 0;
  static capacity: i64 = 0;
  /** 0: the filter does not grow. */
  static expansion: u32 = 0;

  static useDefaults(): void {
    Wanted.errorRate = Settings.value(Setting.BloomErrorRate);
    Wanted.capacity = <i64>Settings.value(Setting.BloomInitialSize);
    Wanted.expansion = <u32>Settings.value(Setting.BloomExpansion);
  }

  static parseErrorRate(index: u32): bool {
    if (!parseDouble(Arg.ptr(index), <i32>Arg.length(index))) return refuse("ERR bad error rate");
    Wanted.errorRate = parsedDouble();
    if (Wanted.errorRate > 0 && Wanted.errorRate < 1) return true;
    return refuse("ERR error rate must be in the range (0.000000, 1.000000)");
  }

  static parseCapacity(index: u32): bool {
    if (!ParseArg.integerOr(index, "ERR bad capacity")) return false;
    Wanted.capacity = parsedInt64();
    if (Wanted.capacity >= 1 && Wanted.capacity <= CAPACITY_MAX) return true;
    return refuse("ERR capacity must be in the range [1, 1073741824]");
  }

  static parseExpansion(index: u32): bool {
    if (index >= argc) return refuse("ERR no expansion");
    if (!ParseArg.integerOr(index, "ERR bad expansion")) return false;
    Wanted.expansion = <u32>parsedInt64();
    if (parsedInt64() >= 0 && parsedInt64() <= EXPANSION_MAX) return true;
    return refuse("ERR expansion must be in the range [0, 32768]");
  }
}

function refuse(error: string): bool {
  replyError(error);
  return false;
}

/** Creates the key as `Wanted` says. Returns its entry, or 0 after an error reply. */
export function createFilter(): usize {
  const isFixed = Wanted.expansion == 0;
  const errorRate = min(Wanted.errorRate, ERROR_RATE_MAX);
  // The rates of all layers, a half, a quarter and so on, add up to the wanted one.
  if (!draftLayer(<f64>Wanted.capacity, isFixed ? errorRate : errorRate / 2)) {
    replyError(TOO_LARGE);
    return 0;
  }
  const options = FilterOption.AnySize | FilterOption.WideHashes;
  const filter =
    reserveJournal() && mayTake(draft.length)
      ? newFilter(0, isFixed ? options | FilterOption.Fixed : options, Wanted.expansion)
      : null;
  if (filter && addLayer(filter, draft, 0)) {
    const e = storeFilter(filter);
    journalReserve(errorRate);
    return e;
  }
  if (filter) bloomFree(changetype<usize>(filter));
  replyOutOfMemory();
  return 0;
}

/** The journal gets the key twice, which the usual reserve does not cover. */
function reserveJournal(): bool {
  let bytes: usize = Arg.length(1);
  for (let i: u32 = 0; i < argc; i++) bytes += Arg.length(i) + 64;
  return Journal.reserve(bytes);
}

function journalReserve(errorRate: f64): void {
  const isFixed = Wanted.expansion == 0;
  if (!Journal.begin(currentDatabase().index, isFixed ? 5 : 6)) return;
  Journal.word("BF.RESERVE");
  Journal.bytes(Arg.ptr(1), Arg.length(1));
  Journal.bytes(rateText, <u32>writeDouble17(rateText, errorRate));
  Journal.int(Wanted.capacity);
  Journal.word(isFixed ? "NONSCALING" : "EXPANSION");
  if (!isFixed) Journal.int(Wanted.expansion);
}

/** BF.RESERVE key error_rate capacity [EXPANSION expansion] [NONSCALING]. Other words are ignored, as in Redis. */
export function bfReserve(): void {
  Wanted.useDefaults();
  if (!Wanted.parseErrorRate(2) || !Wanted.parseCapacity(3)) return;
  let isFixed = false;
  let grows = false;
  for (let i: u32 = 4; i < argc; i++) {
    if (Arg.is(i, "nonscaling")) isFixed = true;
    if (!Arg.is(i, "expansion")) continue;
    if (!Wanted.parseExpansion(++i)) return;
    grows = Wanted.expansion != 0;
  }
  if (isFixed && grows) {
    replyError("ERR nonscaling filters cannot expand");
    return;
  }
  if (isFixed) Wanted.expansion = 0;
  const e = findForWrite();
  if (rejectType(e, ValueType.Bloom)) return;
  if (e != 0) replyError("ERR item exists");
  else if (createFilter() != 0) replyOk();
}
