/**
 * TS.CREATE and TS.ALTER, and the series that other commands create. The journal gets each new series as a TS.CREATE
 * with all options, so that the defaults of a replica do not matter.
 */
import { Encoding, ValueType } from "../../abi";
import { Arg, argc } from "../../base/frame";
import { find } from "../../keyspace/database";
import { Entry } from "../../keyspace/entry";
import { Journal } from "../../keyspace/journal";
import { addEntry, currentDatabase, slotOf } from "../../keyspace/keyspace";
import { writeDouble17 } from "../../protocol/double";
import { replyOk } from "../../protocol/reply";
import { noteModuleType } from "../../rdb/later-values";
import {
  dropOutdated,
  markUncovered,
  noteReturned,
  ordinarilyKeptFrom,
  visibleFrom,
} from "../../structures/series/change";
import { countLabels, Name } from "../../structures/series/names";
import { Registry } from "../../structures/series/registry";
import { Series } from "../../structures/series/series";
import { DirtyCount } from "../dirty";
import {
  changeSeries,
  ensureRoom,
  findSeries,
  journalBytes,
  lookupArgument,
  notifyOf,
  policyWord,
  refuse,
  seriesOf,
  word,
} from "./common";
import {
  alterHolds,
  altersOnlyHolds,
  freeWithDestinations,
  HOLD_JOURNAL_BYTES,
  isOwnWrite,
  noteRetention,
  reserveForHolds,
} from "./hiding";
import { prepareLinks } from "./links";
import { has, Option, Options } from "./options";

const text: usize = memory.data(32, 16);

export function create(): void {
  Options.find(2);
  if (!Options.check()) return;
  if (lookupArgument(1, true) != 0) {
    refuse("key already exists");
    return;
  }
  if (!ensureRoom(0, newSeriesBytes())) return;
  notifyOf(seriesOf(addSeries(seriesFromOptions())), "ts.create");
  replyOk();
}

export function newSeriesBytes(): usize {
  return Registry.growthBytes(1) + Options.labelsBytes + 2 * Arg.length(1) + 1024;
}

/** Returns a series for the key in the first argument. */
export function seriesFromOptions(): Series {
  const series = Series.make(Name.make(Arg.ptr(1), Arg.length(1)), Name.make(0, 0));
  Options.initialize(series);
  return series;
}

/** Adds a series whose key does not exist, and journals it. Returns its entry. */
export function addSeries(series: Series): usize {
  const database = currentDatabase();
  const key = series.key;
  const slot = slotOf(key.bytes, key.length);
  find(database, slot, key.bytes, key.length);
  const e = addEntry(
    database,
    slot,
    key.bytes,
    key.length,
    ValueType.Series,
    Encoding.Series,
    -1,
    0,
  );
  store<usize>(Entry.payload(e), series.ptr);
  DirtyCount.increment();
  noteModuleType(ValueType.Series);
  const labels = series.labels;
  if (!Journal.begin(database.index, labels.length == 0 ? 13 : 14 + 2 * countLabels(labels)))
    return e;
  Journal.word("TS.CREATE");
  Journal.bytes(key.bytes, key.length);
  Journal.word("RETENTION");
  Journal.int(series.retention);
  Journal.word("ENCODING");
  Journal.word(series.isUncompressed ? "UNCOMPRESSED" : "COMPRESSED");
  Journal.word("CHUNK_SIZE");
  Journal.int(series.chunkSize);
  Journal.word("DUPLICATE_POLICY");
  Journal.bytes(word, policyWord(series.policy));
  Journal.word("IGNORE");
  Journal.int(series.ignoredTime);
  Journal.bytes(text, writeDouble17(text, series.ignoredValue));
  if (labels.length != 0) Journal.word("LABELS");
  for (let each = Name.at(labels.bytes); each.ptr < labels.end; each = each.next) {
    Journal.bytes(each.bytes, each.length);
  }
  return e;
}

export function alter(): void {
  if (altersOnlyHolds()) {
    alterHolds();
    return;
  }
  Options.find(2);
  if (!Options.check()) return;
  // The journal has the effect of HIDDEN FREE as a command of its own.
  const frees = has(Option.Hidden) && isOwnWrite();
  if (frees && (Options.at(Option.Hidden) == argc || !Arg.is(Options.at(Option.Hidden), "free"))) {
    refuse("HIDDEN must be followed by FREE");
    return;
  }
  const e = findSeries(1, true);
  if (e == 0 || !reserveForHolds(seriesOf(e), journalBytes() + HOLD_JOURNAL_BYTES)) return;
  if (frees && !prepareLinks(seriesOf(e), 0)) return;
  if (!ensureRoom(0, seriesOf(e).changeBytes + Options.labelsBytes)) return;
  const series = changeSeries(e);
  dropOutdated(series);
  const wasVisible = visibleFrom(series);
  const wasKept = ordinarilyKeptFrom(series);
  const previousRetention = series.retention;
  const hadHolds = series.holds != 0;
  Options.apply(series);
  noteRetention(series, previousRetention);
  markUncovered(series, wasVisible);
  if (hadHolds) noteReturned(series, wasKept, wasVisible);
  notifyOf(series, "ts.alter");
  DirtyCount.increment();
  Options.journalAlter(currentDatabase().index);
  if (frees) freeWithDestinations(e);
  replyOk();
}
