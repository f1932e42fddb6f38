/**
 * Defines the directives for the process, its log, and the diagnosis of slow commands. The comment on each one is its
 * description in the manual.
 */
import { defaultReportedVersion, isVersion } from "../../base/version.ts";
import {
  enumeration,
  integer,
  natural,
  optionalText,
  positive,
  range,
  text,
  textWhere,
  yesOrNo,
} from "../kinds.ts";
import { int32Max, int32Min, int64Max } from "../numbers.ts";
import { exitModifiers, oomScores, percentiles, workingDirectory } from "../special.ts";
import { isTitleTemplate } from "../title-template.ts";

/** Higher frequencies are reduced to this, as in Redis, so that timer periods are whole milliseconds. */
const hzMax = 500n;

/** The process: start, logging, shutdown, operating system. */
export const generalDirectives = {
  /** Runs the server in the background; the starting command returns once the data is loaded. */
  daemonize: yesOrNo(false, { immutable: true }),
  /** The service manager that the server notifies when it is ready; `auto` detects it from the environment. */
  supervised: enumeration("no", ["upstart", "systemd", "auto", "no"], { immutable: true }),
  /** The file to which the server writes its process ID. */
  pidfile: optionalText({ immutable: true }),
  /** The least severe level of messages to log; `nothing` even hides the reason for a failed start. */
  loglevel: enumeration("notice", ["debug", "verbose", "notice", "warning", "nothing"]),
  /** The format of log lines; `logfmt` and `json` have the fields `pid`, `role`, `timestamp`, `level` and `message`. */
  "log-format": enumeration("legacy", ["legacy", "logfmt", "json"]),
  /** The format of times in the log: Redis's traditional one, ISO 8601, or milliseconds since 1970. */
  "log-timestamp-format": enumeration("legacy", ["legacy", "iso8601", "milliseconds"]),
  /**
   * Logs `*redacted*` in place of keys, arguments, errors that may quote them, and the names of clients and their
   * users.
   */
  "hide-user-data-from-log": yesOrNo(true),
  /** The file to which the log is appended, instead of standard output. */
  logfile: text("", { immutable: true }),
  /** Also sends the log to syslog, through the datagram socket `/dev/log`. */
  "syslog-enabled": yesOrNo(false, { immutable: true }),
  /** The program name under which messages appear in syslog. */
  "syslog-ident": text("redis", { immutable: true }),
  /** The facility under which messages appear in syslog. */
  "syslog-facility": enumeration(
    "local0",
    ["user", "local0", "local1", "local2", "local3", "local4", "local5", "local6", "local7"],
    { immutable: true },
  ),
  /** Logs a full report after a crash, instead of only the stack trace. */
  "crash-log-enabled": yesOrNo(true),
  /** Ends the process with an exit code after an internal error, instead of aborting it. */
  "use-exit-on-panic": yesOrNo(false, { hidden: true }),
  /** The number of databases that `SELECT` can choose from; a cluster node uses `cluster-databases` instead. */
  databases: integer(16, positive, "count", { immutable: true }),
  /** Prints the logo at the start even if the log does not go to a terminal. */
  "always-show-logo": yesOrNo(false, { immutable: true }),
  /** Replaces the command line that `ps` shows by the text of `proc-title-template`. */
  "set-proc-title": yesOrNo(true, { immutable: true }),
  /** The process title that `ps` shows, with variables in braces. */
  "proc-title-template": text("{title} {listen-addr} {server-mode}", {
    schema: textWhere([isTitleTemplate, "title-template"]),
  }),
  /** The working directory, in which the server keeps its data files. */
  dir: workingDirectory({ protected: true, denyLoading: true }),
  /** How many times per second the server runs periodic tasks, such as expiring keys and checking timeouts. */
  hz: integer(10, natural, "count", {
    settle: (hz) => (hz < 1n ? 1n : hz > hzMax ? hzMax : hz),
  }),
  /** Runs periodic tasks more often than `hz` while many clients are connected. */
  "dynamic-hz": yesOrNo(true),
  /** How long a primary that is shutting down waits for its replicas to catch up. */
  "shutdown-timeout": integer(10, natural, "seconds"),
  /** The options of the `SHUTDOWN` that `SIGINT` triggers, as for `shutdown-on-sigterm`. */
  "shutdown-on-sigint": exitModifiers(),
  /**
   * The options of the `SHUTDOWN` that `SIGTERM` triggers; `failover` lets a replica take over first, and `safe`
   * without `force` keeps a primary running while it owns slots.
   */
  "shutdown-on-sigterm": exitModifiers(),
  /**
   * Whether the server applies `oom-score-adj-values`, either added to its initial score (`yes`, `relative`) or as they
   * are (`absolute`).
   */
  "oom-score-adj": enumeration("no", ["no", "yes", "relative", "absolute"], {
    synonyms: { relative: "yes" },
  }),
  /**
   * The scores that Linux's out-of-memory killer gives to a primary and to a replica; the third score is unused,
   * because Atoll does not fork.
   */
  "oom-score-adj-values": oomScores([0, 200, 800]),
  /** A name for the server's location, which appears in `INFO server` and `HELLO`, but not in `CLUSTER` replies. */
  "availability-zone": text("", {
    schema: textWhere([(zone) => /^[ -~\x80-\xff]*$/.test(zone), "zone-characters"]),
  }),
  /** Makes the server identify itself to clients as Redis. */
  "extended-redis-compatibility": yesOrNo(false),
  /** The Redis version that clients see, which also selects that version's behaviour for some commands. */
  "reported-redis-version": text(defaultReportedVersion, {
    schema: textWhere([isVersion, "version-form"]),
  }),
  /**
   * Whether numbers that scripts pass to commands get 17 digits, as in Redis 7.0, or their shortest form, as in later
   * versions.
   */
  "double-format": enumeration("17-digits", ["17-digits", "shortest"]),
};

/** Scripts, slow log, latency monitoring and related directives. */
export const observationDirectives = {
  /** How long a script may run before other clients get `-BUSY` and can kill it. */
  "busy-reply-threshold": integer(5000, range(0n, int64Max), "milliseconds", {
    alias: "lua-time-limit",
  }),
  /** The duration from which a command is recorded in `SLOWLOG`; -1 turns this log off. */
  "slowlog-log-slower-than": integer(10000, range(-1n, int64Max), "microseconds", {
    alias: "commandlog-execution-slower-than",
  }),
  /** The number of entries that `SLOWLOG` keeps. */
  "slowlog-max-len": integer(128, range(0n, int64Max), "count", {
    alias: "commandlog-slow-execution-max-len",
  }),
  /** The number of a command's arguments that a `SLOWLOG` entry keeps. */
  "slowlog-entry-max-argc": integer(32, range(2n, int32Max), "count"),
  /** The length to which each argument in a `SLOWLOG` entry is truncated. */
  "slowlog-entry-max-string-len": integer(128, range(1n, int64Max), "bytes"),
  /** The request size from which a command is recorded in `COMMANDLOG`; -1 turns this log off. */
  "commandlog-request-larger-than": integer(1024 * 1024, range(-1n, int64Max), "bytes"),
  /** The number of large requests that `COMMANDLOG` keeps. */
  "commandlog-large-request-max-len": integer(128, range(0n, int64Max), "count"),
  /** The reply size from which a command is recorded in `COMMANDLOG`; -1 turns this log off. */
  "commandlog-reply-larger-than": integer(1024 * 1024, range(-1n, int64Max), "bytes"),
  /** The number of commands with large replies that `COMMANDLOG` keeps. */
  "commandlog-large-reply-max-len": integer(128, range(0n, int64Max), "count"),
  /** The number of most used keys that `HOTKEYS GET` lists; 0 turns the counting off. */
  "hotkeys-top-k": integer(0, range(0n, 1000n), "count"),
  /** The share of key accesses that is sampled for `HOTKEYS GET`. */
  "hotkeys-sampling-percentage": integer(1, range(1n, 100n), "percent"),
  /** The length of the periods in which hot keys are counted; `HOTKEYS GET` describes the last complete period. */
  "hotkeys-window-seconds": integer(1, range(1n, 300n), "seconds"),
  /** The delay from which an event is recorded for `LATENCY DOCTOR` and related commands; 0 turns the recording off. */
  "latency-monitor-threshold": integer(0, range(0n, int64Max), "milliseconds"),
  /** Keeps a histogram of each command's durations, for `INFO latencystats` and `LATENCY HISTOGRAM`. */
  "latency-tracking": yesOrNo(true),
  /** The percentiles of command durations that `INFO latencystats` and the metrics show. */
  "latency-tracking-info-percentiles": percentiles([50, 99, 99.9]),
  /** Slows loading down by this much per key, for tests. */
  "key-load-delay": integer(0, range(int32Min, int32Max), "microseconds", { hidden: true }),
  /**
   * Whether the server exits when a command from its primary fails (`panic-on-replicas`), or also when one from its
   * append-only file fails (`panic`).
   */
  "propagation-error-behavior": enumeration("ignore", ["ignore", "panic", "panic-on-replicas"]),
};
