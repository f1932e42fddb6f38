/** The command table's entries for commands on time series. */
import { type KeySpec, key, keysFrom } from "./key-specs.ts";
import { family, type RowSource } from "./row.ts";

const policy = "policy(BLOCK | FIRST | LAST | MIN | MAX | SUM)";
const labels = "[LABELS label(name value)...]";
const limits = `[CHUNK_SIZE size:integer] [DUPLICATE_POLICY ${policy}] [IGNORE ignore(time:integer value:double)]`;
const retention = "[RETENTION milliseconds:integer]";
const options = `${retention} [ENCODING encoding(COMPRESSED | UNCOMPRESSED)] ${limits}`;
const filters =
  "[LATEST] [FILTER_BY_TS time:integer...] [FILTER_BY_VALUE values(min:double max:double)]";
const buckets =
  "[COUNT count:integer] [ALIGN alignment] [AGGREGATION aggregation(aggregators milliseconds:integer " +
  "[BUCKETTIMESTAMP place] [EMPTY])]";
const shownLabels = "[labels(WITHLABELS | SELECTED_LABELS label...)]";
const range = `key#0 from to ${filters} ${buckets}`;
const ranges = `from to ${filters} ${shownLabels} ${buckets} FILTER filter... [GROUPBY group(label REDUCE reducer)]`;
const increment = `key#0 amount:double [TIMESTAMP time] ${options} ${labels}`;

const reads = [key(1, "RO access")];
const changes = [key(1, "RW update")];
/** The destination will show what the source holds. */
const links = [key(1, "RW access update"), key(2, "RW update")];
const grows = "write denyoom";
const ofMarks = { since: "255.255.255", complexity: "O(N) for N marks" };

function row(
  name: string,
  arity: number,
  flags: string,
  keys: readonly KeySpec[],
  summary: string,
  syntax: string,
): RowSource {
  const complexity =
    keys.length === 0
      ? "O(N) for N series, and their samples"
      : "O(N) for N samples that it reads or writes";
  return { name: `ts.${name}`, arity, flags, keys, since: "8.0.0", complexity, summary, syntax };
}

export const timeSeriesCommands = family(
  { group: "timeseries", categories: "timeseries", host: false },
  [
    row(
      "add",
      -4,
      grows,
      changes,
      "Adds a sample, and creates the series if necessary",
      `key#0 time value:double ${options} [ON_DUPLICATE ${policy}] ${labels}`,
    ),
    row(
      "alter",
      -2,
      grows,
      changes,
      "Changes the options or the labels of a series",
      `key#0 ${retention} ${limits} ${labels}`,
    ),
    row(
      "create",
      -2,
      `${grows} fast`,
      [key(1, "RW insert")],
      "Creates an empty series",
      `key#0 ${options} ${labels}`,
    ),
    row(
      "createrule",
      -6,
      "write fast",
      links,
      "Creates a rule that aggregates a series into another",
      "source#0 destination#1 AGGREGATION aggregation(aggregator milliseconds:integer [alignment:integer])",
    ),
    row(
      "decrby",
      -3,
      grows,
      changes,
      "Adds a sample with the newest value less an amount",
      increment,
    ),
    row(
      "del",
      4,
      "write",
      [key(1, "RW delete")],
      "Removes the samples in a span of time",
      "key#0 from to",
    ),
    row(
      "deleterule",
      3,
      "write fast",
      [...changes, key(2, "RW update")],
      "Deletes a compaction rule",
      "source#0 destination#1",
    ),
    row("get", -2, "readonly fast", reads, "Returns the newest sample", "key#0 [LATEST]"),
    row(
      "incrby",
      -3,
      grows,
      changes,
      "Adds a sample with the newest value plus an amount",
      increment,
    ),
    row("info", -2, "readonly fast", reads, "Describes a series", "key#0 [DEBUG]"),
    row(
      "madd",
      -4,
      grows,
      [keysFrom(1, "RW update", 3)],
      "Adds samples to series that exist",
      "sample(key#0 time value:double)...",
    ),
    {
      ...row(
        "mark",
        -4,
        // A full server must still forward its series, so this is not denied.
        "write fast",
        changes,
        "Adds, changes or removes a mark, which records the times of late samples",
        "key#0 action(ADD added(name note) | SET changed(name note) | DEL name)",
      ),
      ...ofMarks,
    },
    {
      ...row(
        "marks",
        -2,
        "readonly fast",
        reads,
        "Returns the marks of a series, the times of its late samples, or samples including hidden ones",
        "key#0 [query(after:integer | LATE name | SAMPLES page(from to count:integer))] [HIDDEN]",
      ),
      ...ofMarks,
    },
    row(
      "mget",
      -3,
      "readonly",
      [],
      "Returns the newest sample of each series with these labels",
      `[LATEST] ${shownLabels} FILTER filter...`,
    ),
    row("mrange", -4, "readonly", [], "Returns samples of each series with these labels", ranges),
    row("mrevrange", -4, "readonly", [], "As TS.MRANGE, the newest first", ranges),
    row(
      "queryindex",
      -2,
      "readonly",
      [],
      "Returns the keys of the series with these labels",
      "filter...",
    ),
    row(
      "range",
      -4,
      "readonly",
      reads,
      "Returns the samples in a time range, optionally aggregated",
      range,
    ),
    row("revrange", -4, "readonly", reads, "As TS.RANGE, the newest first", range),
    {
      name: "timeseries.refreshcluster",
      arity: 1,
      flags: "readonly fast",
      since: "8.0.0",
      complexity: "O(1)",
      summary: "Does nothing, because searches follow changes of the cluster by themselves",
    },
  ],
);
