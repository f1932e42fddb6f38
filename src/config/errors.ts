/**
 * The errors of configuration files and of CONFIG SET, and their messages. An error that Redis 7.0.15 also has uses
 * Redis's wording.
 */

import { untilZero } from "../base/bytes/bytes.ts";
import { hideSecrets } from "../base/text/secret-text.ts";
import { atollVersion } from "../base/version.ts";

export type ConfigError =
  | { readonly code: PlainCode }
  | { readonly code: "not-one-of"; readonly choices: readonly string[] }
  | {
      readonly code: "out-of-range";
      readonly minimum: bigint;
      readonly maximum: bigint;
      readonly octal: boolean;
    }
  | { readonly code: "percent-too-high"; readonly maximum: bigint }
  | { readonly code: "user-declaration"; readonly argument: string; readonly reason: string }
  | { readonly code: "log-file"; readonly reason: string }
  /** The system, or the part of the server that applies the value, has refused it. */
  | { readonly code: "refused"; readonly reason: string };

const plainTexts = {
  "bad-directive": "Bad directive or wrong number of arguments",
  "argument-count": "wrong number of arguments",
  "unbalanced-quotes": "Unbalanced quotes in configuration line",
  "not-yes-or-no": "argument must be 'yes' or 'no'",
  "not-an-integer": "argument couldn't be parsed into an integer",
  "not-a-fraction": "argument must be a number above 0 and below 1",
  "not-octal": "argument couldn't be parsed as an octal number",
  "not-memory": "argument must be a memory value",
  "not-memory-or-percent": "argument must be a memory or percent value",
  "save-parameters": "Invalid save parameters",
  "buffer-limit-count": "Wrong number of arguments in buffer limit configuration.",
  "buffer-limit-class": "Invalid client class specified in buffer limit configuration.",
  "buffer-limit-value":
    "Error in hard, soft or soft_seconds setting in buffer limit configuration.",
  "oom-score-values": "Invalid oom-score-adj-values, elements must be between -2000 and 2000.",
  "event-class": "Invalid event class character. Use 'Ag$lshzxeKEtmdn'.",
  "too-many-addresses": "Too many bind addresses specified.",
  "master-port": "Invalid master port",
  "save-and-nosave": "shutdown options SAVE and NOSAVE can't be used simultaneously",
  percentiles: "Invalid latency-tracking-info-percentiles parameters",
  "percentiles-range":
    "latency-tracking-info-percentiles parameters should sit between [0.0,100.0]",
  "peer-names":
    "tls-expected-peer-name needs at least one name in ASCII, and no whitespace but spaces",
  origins:
    "http-rest-origins needs '*' or origins such as https://app.example:8443, in lower case and without a path",
  "host-names": "http-dashboard-hosts needs host names, without a scheme or a port",
  "site-prefixes": "expected-sites needs up to 10000 prefixes, such as plant7:,plant8:",
  "zone-characters": "availability-zone can't contain control characters",
  "version-form": "the version must be three numbers from 0 to 255, such as 7.0.15",
  "dbfilename-path": "dbfilename can't be a path, just a filename",
  "dbfilename-length": "dbfilename can't be longer than 255 bytes",
  "appendfilename-empty": "appendfilename can't be empty",
  "appendfilename-path": "appendfilename can't be a path, just a filename",
  "appenddirname-empty": "appenddirname can't be empty",
  "appenddirname-path": "appenddirname can't be a path, just a dirname",
  "hostname-length": "Hostnames must be less than 256 characters",
  "hostname-characters": "Hostnames may only contain alphanumeric characters, hyphens or dots",
  "announced-address":
    "The announced address must be an IP address or a host name of at most 45 characters",
  "ipv4-address": "Invalid IPv4 address",
  "ipv6-address": "Invalid IPv6 address",
  networks: "Networks must look like 10.0.0.0/8, fd00::/8 or !10.0.0.1, with spaces between them",
  difference: "argument must be a number that is not negative",
  "compaction-policy":
    "argument must be up to 32 rules such as avg:1M:30d;max:1h:0, with the units m (milliseconds), s, M, h and d",
  "title-template": "template format is invalid or contains unknown variables",
  "rename-unknown": "No such command in rename-command",
  "rename-taken": "Target command name already exists",
  "module-setting": "Module config specified without value",
  "sentinel-mode": "sentinel directive while not in sentinel mode",
  "replica-in-cluster": "replicaof directive not allowed in cluster mode",
  "include-depth": "Too many nested include directives",
  "zero-byte":
    "The line has text after a zero byte. The file is damaged, or has UTF-16 without a byte order mark. " +
    "Save it as UTF-8",
  "wrong-type": "value of a wrong type",
  immutable: "can't set immutable config",
  protected: "can't set protected config",
  duplicate: "duplicate parameter",
} as const;

export type PlainCode = keyof typeof plainTexts;

export function isPlainCode(text: string): text is PlainCode {
  return Object.hasOwn(plainTexts, text);
}

/** Returns Redis's text for the error. It is the last part of the fatal message and of the reply to CONFIG SET. */
export function configErrorText(error: ConfigError): string {
  switch (error.code) {
    case "not-one-of":
      return `argument(s) must be one of the following: ${error.choices.join(", ")}`;
    case "out-of-range": {
      const base = error.octal ? 8 : 10;
      const low = error.minimum.toString(base);
      const high = error.maximum.toString(base);
      return `argument must be between ${low} and ${high} inclusive`;
    }
    case "percent-too-high":
      return `percentage argument must be less or equal to ${error.maximum}`;
    case "user-declaration":
      return `Error in user declaration '${error.argument}': ${error.reason}`;
    case "log-file":
      return `Can't open the log file: ${error.reason}`;
    case "refused":
      return error.reason;
    default:
      return plainTexts[error.code];
  }
}

/** Where lines of the configuration come from. */
export type Origin = "file" | "input" | "options";

/** A line of the configuration. Each option of the command line is one. */
export interface Place {
  readonly origin: Origin;
  readonly file: string;
  readonly lineNumber: number;
  readonly line: string;
}

/** Why a configuration could not be loaded at the start. */
export type LoadFailure = (
  | {
      readonly code: "line";
      readonly origin: Origin;
      /** Counted from 1 in its own file. */
      readonly lineNumber: number;
      readonly line: string;
      /** The line without its password, if it has one. */
      readonly redacted?: string | undefined;
      readonly error: ConfigError;
    }
  /** Each line is valid, but not the combination. */
  | { readonly code: "whole"; readonly error: ConfigError }
  | { readonly code: "unreadable"; readonly path: string; readonly reason: string }
) & {
  /** Sentences about the likely cause, which follow the text of Redis. */
  readonly advice?: readonly string[];
};

/**
 * Returns what the server prints before it exits with status 1. For an unreadable file that is a log line of level
 * warning (`log`), for everything else a block on standard error. Its headline is that of Redis, with our release.
 */
export function loadFailureText(failure: LoadFailure): {
  readonly sink: "stderr" | "log";
  readonly text: string;
} {
  const { advice = [] } = failure;
  if (failure.code === "unreadable") {
    const text = `Fatal error, can't open config file '${hideSecrets(failure.path)}': ${failure.reason}`;
    return { sink: "log", text: advice.length === 0 ? text : `${text}. ${advice.join(" ")}` };
  }
  const isOption = failure.code === "line" && failure.origin === "options";
  const lines = [
    "",
    `*** FATAL ${isOption ? "COMMAND LINE" : "CONFIG FILE"} ERROR (Atoll ${atollVersion}) ***`,
  ];
  if (failure.code === "line") {
    const source = failure.origin === "file" ? "the configuration file" : "standard input";
    lines.push(
      isOption ? "Reading the options" : `Reading ${source}, at line ${failure.lineNumber}`,
      `>>> '${failure.redacted ?? failure.line}'`,
    );
  }
  lines.push(configErrorText(failure.error), ...advice, "");
  return { sink: "stderr", text: hideSecrets(lines.join("\n")) };
}

/** Why CONFIG SET has changed nothing. */
export type SetFailure =
  | { readonly code: "odd-arguments" }
  | { readonly code: "unknown-option"; readonly name: string }
  | { readonly code: "loading" }
  | { readonly code: "failed"; readonly name: string; readonly error: ConfigError };

/** Returns the error reply of CONFIG SET, without the leading `-`. */
export function setFailureText(failure: SetFailure): string {
  switch (failure.code) {
    case "odd-arguments":
      return "ERR syntax error";
    case "unknown-option":
      return `ERR Unknown option or number of arguments for CONFIG SET - '${untilZero(failure.name)}'`;
    case "loading":
      return "LOADING Redis is loading the dataset in memory";
    case "failed": {
      const cause = configErrorText(failure.error);
      return `ERR CONFIG SET failed (possibly related to argument '${failure.name}') - ${cause}`;
    }
  }
}
