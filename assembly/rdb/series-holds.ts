/**
 * Serializes the holds of a time series as text, for RDB files and the journal. A hold temporarily keeps samples that
 * have suddenly fallen out of retention (`structures/series/holds.ts`). The format is:
 *
 *   holds/   and for each hold   cause/age/retention/from/before/after/reached/
 *
 * Files have it as a label whose name differs from that of the marks only in case.
 */
import { HoldCause } from "../abi";
import { equalsWord, writeText } from "../base/bytes";
import { HOLD_MS, HOLDS_MAX, Holds } from "../structures/series/holds";
import { Series } from "../structures/series/series";
import { decoded } from "../structures/series/walk";
import { WriteItem } from "./module-items";
import { Fields, readNumber, writeNumber } from "./series-fields";

const HOLDS_LABEL = "__Atoll_Marks__";
const PREFIX = "holds/";
export const HOLDS_TEXT_MAX: u32 = 6 + HOLDS_MAX * 7 * 20;

/** Writes the text to `decoded`, and returns its length. */
export function writeHolds(series: Series): u32 {
  let at = decoded + writeText(decoded, PREFIX);
  for (let index: u32 = 0; index < series.holdCount; index++) {
    const hold = series.holdAt(index);
    at = writeNumber(at, hold.cause);
    at = writeNumber(at, hold.ageMs);
    at = writeNumber(at, hold.retention);
    at = writeNumber(at, hold.from);
    at = writeNumber(at, hold.before);
    at = writeNumber(at, hold.after);
    at = writeNumber(at, hold.reached);
  }
  return <u32>(at - decoded);
}

export function saveHolds(series: Series): void {
  WriteItem.string(decoded, writeText(decoded, HOLDS_LABEL));
  WriteItem.string(decoded, writeHolds(series));
}

/**
 * Replaces the holds of a series. Returns false, and changes nothing, for any other text. It allocates `HOLDS_BYTES`.
 */
export function parseHolds(series: Series, text: usize, length: u32): bool {
  if (!equalsWord(text, min<u32>(length, PREFIX.length), PREFIX)) return false;
  Fields.begin(text + PREFIX.length, length - PREFIX.length);
  const holds = Holds.make(series.ptr);
  while (Fields.next < Fields.end) {
    if (holds.count < HOLDS_MAX && readHold(holds)) continue;
    holds.free();
    return false;
  }
  series.dropHolds();
  series.holds = holds.ptr;
  if (holds.count == 0) series.dropHolds();
  return true;
}

function readHold(holds: Holds): bool {
  const cause = readNumber();
  if (cause < HoldCause.Jump || cause > HoldCause.Clock) return false;
  const hold = holds.add(<HoldCause>cause);
  hold.ageMs = readNumber();
  hold.retention = readNumber();
  hold.from = readNumber();
  hold.before = readNumber();
  hold.after = readNumber();
  hold.reached = readNumber();
  if (hold.reached < hold.before || hold.reached > hold.after) return false;
  if ((hold.ageMs | hold.retention | hold.from | hold.before) < 0 || hold.ageMs > HOLD_MS)
    return false;
  return cause == HoldCause.Jump ? hold.before < hold.after : hold.after == 0;
}
