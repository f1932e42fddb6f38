/** The arguments of the commands that read ranges or search by labels. As in Redis, unknown words are ignored. */
import { Arg, argc } from "../../base/frame";
import { parseDouble, parsedDouble } from "../../protocol/double";
import { parseInt64 } from "../../protocol/number";
import { Aggregator, bucketStart, isVariance } from "../../structures/series/summary";
import { boundAt, naturalAt, parseAggregator, refuse } from "./common";
import { hasPartMarker } from "./coverage";
import { hasMatcher, isFilter, setLabelArguments } from "./filter";

export enum QueryKind {
  Range = 0,
  MRange = 1,
  MGet = 2,
  Index = 3,
}

const TIMES_MAX: u32 = 128;
const AGGREGATORS_MAX: u32 = 16;

const times: usize = memory.data(128 * 8, 16);
const aggregators: usize = memory.data(16, 16);

export class Query {
  static kind: QueryKind = QueryKind.Range;
  static isReverse: bool = false;
  /** Another node asks for the part that this one has. */
  static isPart: bool = false;
  static earliest: i64 = 0;
  static latest: i64 = 0;
  static showsOpen: bool = false;
  static count: i64 = 0;
  static timeCount: u32 = 0;
  static hasValues: bool = false;
  static valueMin: f64 = 0;
  static valueMax: f64 = 0;
  /** The length of a bucket; 0: there is no aggregation. */
  static length: i64 = 0;
  static alignment: i64 = 0;
  /** How far into its bucket the time of a row lies, in halves. */
  static halves: i64 = 0;
  static showsEmpty: bool = false;
  /** How many values a row has. */
  static width: u32 = 1;
  static hasVariance: bool = false;
  static hasLine: bool = false;
  static hasLast: bool = false;
  static countsNan: bool = false;
  static withLabels: bool = false;
  /** Indexes of arguments. `groupLabel` is 0 without GROUPBY. */
  static firstSelected: u32 = 0;
  static endSelected: u32 = 0;
  static firstFilter: u32 = 0;
  static endFilter: u32 = 0;
  static groupLabel: u32 = 0;
  static filterBytes: u32 = 0;
  static reducer: Aggregator = Aggregator.None;

  @inline static get rowBytes(): u32 {
    return (Query.width + 1) << 3;
  }

  @inline static get filtersSamples(): bool {
    return Query.hasValues || Query.timeCount != 0;
  }

  /** Whether a bucket that holds only NaN gets a row. */
  @inline static get showsNanBuckets(): bool {
    return Query.showsEmpty || Query.countsNan;
  }

  /** Whether a row can depend on numbers outside of its bucket. */
  @inline static get needsNeighbours(): bool {
    return Query.hasLine || (Query.hasLast && Query.showsNanBuckets);
  }

  static bucketOf(time: i64): i64 {
    return bucketStart(time, Query.length, Query.alignment);
  }

  @inline static aggregator(index: u32): Aggregator {
    return load<u8>(aggregators + index);
  }

  @inline static passes(time: i64, value: f64): bool {
    if (Query.hasValues && !(value >= Query.valueMin && value <= Query.valueMax)) return false;
    return Query.timeCount == 0 || hasTime(time);
  }
}

function hasTime(time: i64): bool {
  let low: u32 = 0;
  let high = Query.timeCount;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (load<i64>(times + (middle << 3)) < time) low = middle + 1;
    else high = middle;
  }
  return low < Query.timeCount && load<i64>(times + (low << 3)) == time;
}

/** The next argument, and that of ALIGN. */
let at: u32 = 0;
let alignAt: u32 = 0;

/** Returns false after an error reply. */
export function parseQuery(kind: QueryKind, isReverse: bool): bool {
  Query.kind = kind;
  Query.isReverse = isReverse;
  Query.isPart = kind != QueryKind.Range && hasPartMarker();
  Query.showsOpen = Query.hasValues = Query.showsEmpty = Query.withLabels = false;
  Query.hasVariance = Query.hasLine = Query.hasLast = Query.countsNan = false;
  Query.timeCount = Query.firstSelected = Query.endSelected = Query.groupLabel = alignAt = 0;
  Query.firstFilter = Query.endFilter = Query.filterBytes = 0;
  Query.length = Query.alignment = Query.halves = 0;
  Query.count = i64.MAX_VALUE;
  Query.width = 1;
  at = kind == QueryKind.Range || Query.isPart ? 2 : 1;
  if (kind == QueryKind.Index)
    return parseFilters() && checkFilters() && (at == argc || refuse("failed parsing labels"));
  const fromAt = at;
  if (kind != QueryKind.MGet) {
    Query.earliest = boundAt(at++, "-");
    if (Query.earliest < 0) return refuse("wrong fromTimestamp");
    Query.latest = boundAt(at++, "+");
    if (Query.latest < 0) return refuse("wrong toTimestamp");
  }
  while (at < argc) if (!parseOption()) return false;
  if (alignAt != 0 && !parseAlignment(fromAt)) return false;
  if (Query.showsEmpty && Query.length == 0)
    return refuse("EMPTY flag should be the 3rd or 5th flag after AGGREGATION flag");
  if (Query.timeCount > 0 && Query.length == 0) {
    Query.earliest = max(Query.earliest, load<i64>(times));
    Query.latest = min(Query.latest, load<i64>(times + ((Query.timeCount - 1) << 3)));
  }
  if (kind == QueryKind.Range) return true;
  if (Query.withLabels && Query.firstSelected != 0)
    return refuse("cannot accept WITHLABELS and SELECT_LABELS together");
  if (Query.groupLabel != 0 && Query.width > 1)
    return refuse("GROUPBY is not allowed when multiple aggregators are specified");
  return checkFilters();
}

function checkFilters(): bool {
  if (Query.firstFilter == 0) return refuse("missing FILTER argument");
  setLabelArguments(Query.firstSelected, Query.endSelected, Query.groupLabel);
  return (
    hasMatcher(Query.firstFilter, Query.endFilter) || refuse("please provide at least one matcher")
  );
}

function parseOption(): bool {
  const name = at++;
  if (Arg.is(name, "latest")) Query.showsOpen = true;
  if (Query.kind != QueryKind.Range) {
    if (Query.firstFilter != 0 && isFilter(name)) addFilter(name);
    else if (Arg.is(name, "withlabels")) Query.withLabels = true;
    else if (Arg.is(name, "selected_labels")) return parseSelected();
    else if (Arg.is(name, "filter")) return parseFilters();
  }
  if (Query.kind == QueryKind.MGet) return true;
  if (Arg.is(name, "filter_by_ts")) return parseTimes();
  if (Arg.is(name, "filter_by_value")) return parseValues();
  if (Arg.is(name, "aggregation")) return parseAggregation();
  if (Arg.is(name, "buckettimestamp")) return parseBucketTime();
  if (Arg.is(name, "groupby") && Query.kind == QueryKind.MRange) return parseGroup();
  if (Arg.is(name, "empty")) Query.showsEmpty = true;
  else if (Arg.is(name, "align")) alignAt = at++;
  else if (Arg.is(name, "count")) return parseCount();
  return true;
}

function isInteger(index: u32): bool {
  return parseInt64(Arg.ptr(index), Arg.length(index));
}

function parseCount(): bool {
  if (at == argc) return refuse("COUNT argument is missing");
  if (!isInteger(at)) return refuse("Couldn't parse COUNT");
  Query.count = naturalAt(at++);
  return Query.count > 0 || refuse("Invalid COUNT value");
}

/** Replies why the argument is not the length of a bucket, and returns false. */
export function refuseBucketLength(index: u32): bool {
  return refuse(
    isInteger(index) ? "bucketDuration must be greater than zero" : "Couldn't parse AGGREGATION",
  );
}

/** Returns whether the argument ends a list of labels or filters. */
function isOption(index: u32): bool {
  return (
    Arg.is(index, "filter") ||
    Arg.is(index, "groupby") ||
    Arg.is(index, "withlabels") ||
    Arg.is(index, "aggregation") ||
    Arg.is(index, "count") ||
    Arg.is(index, "align") ||
    Arg.is(index, "latest") ||
    Arg.is(index, "filter_by_ts") ||
    Arg.is(index, "filter_by_value")
  );
}

function parseSelected(): bool {
  Query.firstSelected = at;
  while (at < argc && !isOption(at)) at++;
  Query.endSelected = at;
  return at > Query.firstSelected || refuse("SELECT_LABELS should have at least 1 parameter");
}

function addFilter(index: u32): void {
  Query.filterBytes += Arg.length(index);
  // Each series also costs a pass over the options between this filter and the previous one.
  for (let other = max(Query.endFilter, Query.firstFilter); other < index; other++)
    Query.filterBytes += Arg.length(other);
  Query.endFilter = index + 1;
}

function parseFilters(): bool {
  if (Query.firstFilter == 0) Query.firstFilter = at;
  while (at < argc && isFilter(at)) addFilter(at++);
  return at == argc || isOption(at) || refuse("failed parsing labels");
}

function parseTimes(): bool {
  Query.timeCount = 0;
  for (; at < argc && naturalAt(at) >= 0; at++) {
    if (Query.timeCount == TIMES_MAX) return refuse("FILTER_BY_TS takes at most 128 timestamps");
    const time = naturalAt(at);
    let cell = times + (Query.timeCount++ << 3);
    for (; cell > times && load<i64>(cell - 8) > time; cell -= 8)
      store<i64>(cell, load<i64>(cell - 8));
    store<i64>(cell, time);
  }
  return Query.timeCount > 0 || refuse("FILTER_BY_TS one or more arguments are missing");
}

function parseValues(): bool {
  if (at + 2 > argc) return refuse("FILTER_BY_VALUE one or more arguments are missing");
  if (!parseDouble(Arg.ptr(at), Arg.length(at++))) return refuse("Couldn't parse MIN");
  Query.valueMin = parsedDouble();
  if (!parseDouble(Arg.ptr(at), Arg.length(at++))) return refuse("Couldn't parse MAX");
  Query.valueMax = parsedDouble();
  Query.hasValues = true;
  return true;
}

function parseAggregation(): bool {
  if (at + 2 > argc) return refuse("Couldn't parse AGGREGATION");
  const end = Arg.ptr(at) + Arg.length(at);
  Query.width = 0;
  for (let name = Arg.ptr(at++); name <= end;) {
    let comma = name;
    while (comma < end && load<u8>(comma) != 44) comma++;
    const aggregator = parseAggregator(name, <u32>(comma - name));
    if (aggregator == Aggregator.None) return refuse("Unknown aggregation type");
    if (Query.width == AGGREGATORS_MAX) return refuse("AGGREGATION takes at most 16 aggregators");
    store<u8>(aggregators + Query.width++, <u8>aggregator);
    if (isVariance(aggregator)) Query.hasVariance = true;
    else if (aggregator == Aggregator.Twa) Query.hasLine = true;
    else if (aggregator == Aggregator.Last) Query.hasLast = true;
    else if (aggregator >= Aggregator.CountNan) Query.countsNan = true;
    name = comma + 1;
  }
  Query.length = naturalAt(at++);
  return Query.length > 0 || refuseBucketLength(at - 1);
}

function isOneOf(index: u32, word: string, sign: string): bool {
  return index < argc && (Arg.is(index, word) || Arg.is(index, sign));
}

function parseBucketTime(): bool {
  const index = at++;
  if (isOneOf(index, "end", "+") || isOneOf(index, "high", "+")) Query.halves = 2;
  else if (isOneOf(index, "mid", "~")) Query.halves = 1;
  else if (!isOneOf(index, "start", "-") && !isOneOf(index, "low", "-"))
    return refuse("unknown BUCKETTIMESTAMP parameter");
  return true;
}

function parseAlignment(fromAt: u32): bool {
  if (Query.length == 0) return refuse("ALIGN parameter can only be used with AGGREGATION");
  if (isOneOf(alignAt, "start", "-")) {
    Query.alignment = naturalAt(fromAt);
    return (
      Query.alignment >= 0 ||
      refuse("start alignment can only be used with explicit start timestamp")
    );
  }
  if (isOneOf(alignAt, "end", "+")) {
    Query.alignment = naturalAt(fromAt + 1);
    return (
      Query.alignment >= 0 || refuse("end alignment can only be used with explicit end timestamp")
    );
  }
  Query.alignment = alignAt < argc ? naturalAt(alignAt) : -1;
  return Query.alignment >= 0 || refuse("unknown ALIGN parameter");
}

function parseGroup(): bool {
  if (at + 3 > argc || !Arg.is(at + 1, "reduce"))
    return refuse("GROUPBY needs a label, REDUCE and a reducer");
  const reducer = parseAggregator(Arg.ptr(at + 2), Arg.length(at + 2));
  const needsOrder =
    reducer == Aggregator.First || reducer == Aggregator.Last || reducer == Aggregator.Twa;
  if (reducer == Aggregator.None || needsOrder) return refuse("Invalid reducer type");
  Query.reducer = reducer;
  Query.groupLabel = at;
  at += 3;
  return true;
}
