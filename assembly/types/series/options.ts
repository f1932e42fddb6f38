/**
 * Parses the options of the commands that create or alter a time series. As in Redis, unknown arguments are ignored. An
 * option may also follow LABELS, because some clients put it there, but then it must be in upper case; any other word
 * is a label. An option name is also taken as a label if the command does not support that option or has already
 * received it.
 */
import { Arg, argc, commandId, Settings } from "../../base/frame";
import { alloc } from "../../base/memory";
import { Command } from "../../command-ids";
import { isReplayed } from "../../keyspace/import-mode";
import { Journal } from "../../keyspace/journal";
import { LABELS_BYTES_MAX } from "../../rdb/series";
import { Setting } from "../../settings";
import { MARKS_LABEL } from "../../structures/series/marks";
import { NAME_HEADER, Name } from "../../structures/series/names";
import { Policy, Series } from "../../structures/series/series";
import { naturalAt, parsePolicy, refuse, valueAt } from "./common";

export enum Option {
  Unknown = 0,
  Retention = 1,
  ChunkSize = 2,
  Encoding = 3,
  DuplicatePolicy = 4,
  OnDuplicate = 5,
  Timestamp = 6,
  Ignore = 7,
  Uncompressed = 8,
  Labels = 9,
  Compressed = 10,
  /** Only in the journal: see `journalAlter`. */
  KeepLabels = 11,
  Hidden = 12,
}

const CHUNK_SIZE_MIN: i64 = 48;
const CHUNK_SIZE_MAX: i64 = 1 << 20;

const PLACES_BYTES: i32 = 13 * 4;

const places: usize = memory.data(PLACES_BYTES, 16);
let start: u32 = 0;
let hasValidLabels: bool = true;
let hasReservedLabel: bool = false;
/** A label is named like an option, in capitals. */
let hasOptionAsLabel: bool = false;
/** A word that was read as an option must have been meant as the name of a label. */
let hasMisreadLabel: bool = false;

function optionAt(index: u32): Option {
  if (Arg.is(index, "labels")) return Option.Labels;
  if (Arg.is(index, "retention")) return Option.Retention;
  if (Arg.is(index, "chunk_size")) return Option.ChunkSize;
  if (Arg.is(index, "encoding")) return Option.Encoding;
  if (Arg.is(index, "duplicate_policy")) return Option.DuplicatePolicy;
  if (Arg.is(index, "on_duplicate")) return Option.OnDuplicate;
  if (Arg.is(index, "timestamp")) return Option.Timestamp;
  if (Arg.is(index, "ignore")) return Option.Ignore;
  if (Arg.is(index, "compressed")) return Option.Compressed;
  if (Arg.is(index, "keep_labels")) return Option.KeepLabels;
  if (Arg.is(index, "hidden")) return Option.Hidden;
  return Arg.is(index, "uncompressed") ? Option.Uncompressed : Option.Unknown;
}

function isInCapitals(index: u32): bool {
  for (let at: u32 = 0; at < Arg.length(index); at++) if (Arg.byte(index, at) >= 97) return false;
  return true;
}

function countValues(option: Option): u32 {
  if (option == Option.Ignore) return 2;
  return option < Option.Ignore ? 1 : 0;
}

/** Decides whether a word after LABELS is the name of a label, or begins an option. */
function isLabelName(index: u32, option: Option): bool {
  if (option == Option.Unknown || option > Option.Labels || !isInCapitals(index)) return true;
  if (countValues(option) != 1 || (isOfCommand(option) && !has(option))) return false;
  if (commandId == Command.TsAlter && isReplayed() && !has(Option.KeepLabels)) return false;
  hasOptionAsLabel = true;
  return true;
}

function isOfCommand(option: Option): bool {
  if (option == Option.Timestamp)
    return commandId == Command.TsIncrBy || commandId == Command.TsDecrBy;
  return option != Option.OnDuplicate || commandId == Command.TsAdd;
}

/** Filters could not name a value with these characters. */
function isLabelValue(index: u32): bool {
  for (let at: u32 = 0; at < Arg.length(index); at++) {
    const byte = Arg.byte(index, at);
    if (byte == 40 || byte == 41 || byte == 44) return false;
  }
  return Arg.length(index) > 0;
}

/** Notes where the options are. Writes the labels to `target`, unless that is 0, and returns their bytes. */
function scan(target: usize): u64 {
  let bytes: u64 = 0;
  let isInLabels = false;
  let hasFlagInLabels = false;
  memory.fill(places, 0, PLACES_BYTES);
  hasValidLabels = true;
  hasReservedLabel = hasOptionAsLabel = hasMisreadLabel = false;
  for (let index = start; index < argc; index++) {
    const option = optionAt(index);
    if (isInLabels && isLabelName(index, option)) {
      if (++index == argc) {
        if (hasFlagInLabels) hasMisreadLabel = true;
        break;
      }
      if (Arg.length(index - 1) == 0 || !isLabelValue(index)) hasValidLabels = false;
      if (Arg.is(index - 1, MARKS_LABEL)) hasReservedLabel = true;
      for (let each = index - 1; each <= index; each++) {
        if (target != 0) Name.write(target + <usize>bytes, Arg.ptr(each), Arg.length(each));
        bytes += Arg.length(each) + NAME_HEADER;
      }
    } else if (option != Option.Unknown) {
      if (isInLabels && countValues(option) == 0) hasFlagInLabels = true;
      if (isInLabels && option == Option.Ignore && has(option)) hasMisreadLabel = true;
      if (Options.at(option) == 0) store<u32>(places + (option << 2), index + 1);
      if (option == Option.Labels) isInLabels = true;
      index += countValues(option);
    }
  }
  return bytes;
}

export class Options {
  static labelsBytes: u32 = 0;

  /** Finds the options from this argument on. */
  static find(index: u32): void {
    start = index;
    Options.labelsBytes = <u32>min<u64>(scan(0), LABELS_BYTES_MAX + 1);
  }

  /** Returns the index of the argument after the option's word, which may be `argc`; 0 if the option is missing. */
  static at(option: Option): u32 {
    return load<u32>(places + (option << 2));
  }

  /** Returns -1 if the value is missing or invalid. */
  static natural(option: Option): i64 {
    return Options.at(option) < argc ? naturalAt(Options.at(option)) : -1;
  }

  /** Returns `Policy.None` if the value is missing or invalid. */
  static policy(option: Option): Policy {
    return Options.at(option) < argc ? parsePolicy(Options.at(option)) : Policy.None;
  }

  /** Checks the options that describe a series. Returns false after an error reply. */
  static check(): bool {
    if (!hasValidLabels) return refuse("Couldn't parse LABELS");
    if (hasMisreadLabel && !isReplayed())
      return refuse("a label cannot be named LABELS, UNCOMPRESSED or IGNORE in capitals");
    if (hasReservedLabel) return refuse("the label __atoll_marks__ is reserved");
    if (Options.labelsBytes > LABELS_BYTES_MAX) return refuse("the labels are longer than 1 MB");
    if (has(Option.Retention) && Options.natural(Option.Retention) < 0)
      return refuse("Couldn't parse RETENTION");
    if (has(Option.ChunkSize)) {
      const size = Options.natural(Option.ChunkSize);
      if (size < 0) return refuse("Couldn't parse CHUNK_SIZE");
      if (size < CHUNK_SIZE_MIN || size > CHUNK_SIZE_MAX || size % 8 != 0)
        return refuse("CHUNK_SIZE value must be a multiple of 8 in the range [48 .. 1048576]");
    }
    if (has(Option.Encoding) && !hasEncoding("compressed") && !hasEncoding("uncompressed"))
      return refuse("unknown ENCODING parameter");
    if (has(Option.DuplicatePolicy) && Options.policy(Option.DuplicatePolicy) == Policy.None)
      return refuse("Unknown DUPLICATE_POLICY");
    if (!has(Option.Ignore)) return true;
    const difference =
      Options.at(Option.Ignore) + 1 < argc ? valueAt(Options.at(Option.Ignore) + 1) : NaN;
    if (Options.natural(Option.Ignore) >= 0 && difference >= 0 && difference < Infinity)
      return true;
    return refuse("Couldn't parse IGNORE");
  }

  /** Gives a new series the server's defaults, and then the options. */
  static initialize(series: Series): void {
    applyDefaults(series);
    if (has(Option.Encoding)) series.isUncompressed = hasEncoding("uncompressed");
    else if (has(Option.Uncompressed)) series.isUncompressed = true;
    else if (has(Option.Compressed)) series.isUncompressed = false;
    Options.apply(series);
  }

  /**
   * Append-only files of release 0.3.0 may have a TS.ALTER with labels that are named like options, which that release
   * dropped. So a replayed TS.ALTER keeps such labels only with the word KEEP_LABELS, which Redis ignores.
   */
  static journalAlter(database: i32): void {
    if (!hasOptionAsLabel || has(Option.KeepLabels)) return Journal.verbatim(database);
    if (!Journal.begin(database, argc + 1)) return;
    for (let index: u32 = 0; index < argc; index++) {
      if (index == start) Journal.word("KEEP_LABELS");
      Journal.bytes(Arg.ptr(index), Arg.length(index));
    }
  }

  /** Changes what the options name, except the encoding. */
  static apply(series: Series): void {
    if (has(Option.Retention)) series.retention = Options.natural(Option.Retention);
    if (has(Option.ChunkSize)) series.chunkSize = <u32>Options.natural(Option.ChunkSize);
    if (has(Option.DuplicatePolicy)) series.policy = <u8>Options.policy(Option.DuplicatePolicy);
    if (has(Option.Ignore)) {
      series.ignoredTime = Options.natural(Option.Ignore);
      series.ignoredValue = valueAt(Options.at(Option.Ignore) + 1);
    }
    if (!has(Option.Labels)) return;
    const labels = Name.at(alloc(Options.labelsBytes + NAME_HEADER));
    labels.length = <u32>scan(labels.bytes);
    series.setLabels(labels);
  }
}

export function has(option: Option): bool {
  return Options.at(option) != 0;
}

function hasEncoding(name: string): bool {
  return Options.at(Option.Encoding) < argc && Arg.is(Options.at(Option.Encoding), name);
}

export function applyDefaults(series: Series): void {
  series.retention = <i64>Settings.value(Setting.SeriesRetention);
  series.chunkSize = <u32>Settings.value(Setting.SeriesChunkSize);
  series.policy = <u8>Settings.value(Setting.SeriesPolicy);
  series.isUncompressed = Settings.isOn(Setting.SeriesUncompressed);
  series.ignoredTime = <i64>Settings.value(Setting.SeriesIgnoredTime);
  series.ignoredValue = Settings.value(Setting.SeriesIgnoredValue);
}
