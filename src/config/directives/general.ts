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
  daemonize: yesOrNo(false, { immutable: true }),
  supervised: enumeration("no", ["upstart", "systemd", "auto", "no"], { immutable: true }),
  pidfile: optionalText({ immutable: true }),
  loglevel: enumeration("notice", ["debug", "verbose", "notice", "warning", "nothing"]),
  "log-format": enumeration("legacy", ["legacy", "logfmt", "json"]),
  "log-timestamp-format": enumeration("legacy", ["legacy", "iso8601", "milliseconds"]),
  "hide-user-data-from-log": yesOrNo(false),
  logfile: text("", { immutable: true }),
  "syslog-enabled": yesOrNo(false, { immutable: true }),
  "syslog-ident": text("redis", { immutable: true }),
  "syslog-facility": enumeration(
    "local0",
    ["user", "local0", "local1", "local2", "local3", "local4", "local5", "local6", "local7"],
    { immutable: true },
  ),
  "crash-log-enabled": yesOrNo(true),
  "use-exit-on-panic": yesOrNo(false, { hidden: true }),
  databases: integer(16, positive, "count", { immutable: true }),
  "always-show-logo": yesOrNo(false, { immutable: true }),
  "set-proc-title": yesOrNo(true, { immutable: true }),
  "proc-title-template": text("{title} {listen-addr} {server-mode}", {
    schema: textWhere([isTitleTemplate, "title-template"]),
  }),
  dir: workingDirectory({ protected: true, denyLoading: true }),
  hz: integer(10, natural, "count", {
    settle: (hz) => (hz < 1n ? 1n : hz > hzMax ? hzMax : hz),
  }),
  "dynamic-hz": yesOrNo(true),
  "shutdown-timeout": integer(10, natural, "seconds"),
  "shutdown-on-sigint": exitModifiers(),
  "shutdown-on-sigterm": exitModifiers(),
  "oom-score-adj": enumeration("no", ["no", "yes", "relative", "absolute"], {
    synonyms: { relative: "yes" },
  }),
  "oom-score-adj-values": oomScores([0, 200, 800]),
  "availability-zone": text("", {
    schema: textWhere([(zone) => /^[ -~\x80-\xff]*$/.test(zone), "zone-characters"]),
  }),
  "extended-redis-compatibility": yesOrNo(false),
  "reported-redis-version": text(defaultReportedVersion, {
    schema: textWhere([isVersion, "version-form"]),
  }),
  "double-format": enumeration("17-digits", ["17-digits", "shortest"]),
};

/** Scripts, slow log, latency monitoring and related directives. */
export const observationDirectives = {
  "busy-reply-threshold": integer(5000, range(0n, int64Max), "milliseconds", {
    alias: "lua-time-limit",
  }),
  "slowlog-log-slower-than": integer(10000, range(-1n, int64Max), "microseconds", {
    alias: "commandlog-execution-slower-than",
  }),
  "slowlog-max-len": integer(128, range(0n, int64Max), "count", {
    alias: "commandlog-slow-execution-max-len",
  }),
  "slowlog-entry-max-argc": integer(32, range(2n, int32Max), "count"),
  "slowlog-entry-max-string-len": integer(128, range(1n, int64Max), "bytes"),
  "commandlog-request-larger-than": integer(1024 * 1024, range(-1n, int64Max), "bytes"),
  "commandlog-large-request-max-len": integer(128, range(0n, int64Max), "count"),
  "commandlog-reply-larger-than": integer(1024 * 1024, range(-1n, int64Max), "bytes"),
  "commandlog-large-reply-max-len": integer(128, range(0n, int64Max), "count"),
  "hotkeys-top-k": integer(0, range(0n, 1000n), "count"),
  "hotkeys-sampling-percentage": integer(1, range(1n, 100n), "percent"),
  "hotkeys-window-seconds": integer(1, range(1n, 300n), "seconds"),
  "latency-monitor-threshold": integer(0, range(0n, int64Max), "milliseconds"),
  "latency-tracking": yesOrNo(true),
  "latency-tracking-info-percentiles": percentiles([50, 99, 99.9]),
  "key-load-delay": integer(0, range(int32Min, int32Max), "microseconds", { hidden: true }),
  "propagation-error-behavior": enumeration("ignore", ["ignore", "panic", "panic-on-replicas"]),
};
