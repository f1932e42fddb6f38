/**
 * The interface that every configuration directive implements (parsing, formatting and rewriting its value), and
 * helpers for implementing it.
 */
import { type core, safeParse } from "zod/mini";
import { type ConfigError, isPlainCode } from "./errors.ts";

/** The C library's text for ENOENT. */
export const missingFile = "No such file or directory";

/** Access to the system and the server, for the few directives that cannot be checked without it. */
export interface ConfigEnvironment {
  /** Returns the text of a file in Latin-1, or the system's error text, such as `missingFile`. */
  readFile(path: string): Outcome<string, string>;
  /** Returns the paths that match a shell pattern, sorted. */
  expandPattern(pattern: string): readonly string[];
  /** Changes the working directory. Returns its absolute path, or the reason for the failure. */
  changeDirectory(path: string): Outcome<string, string>;
  /** Returns why a log file cannot be opened for appending, or undefined. */
  logFileFault(path: string): string | undefined;
  /** Returns true for the name of a command, in lower case. */
  isCommand(name: string): boolean;
  /** Checks the words of a `user` line, including `user`. Returns what is wrong, or undefined. */
  userFault(words: readonly string[]): { argument: string; reason: string } | undefined;
}

export type Outcome<Value, Fault> =
  { readonly ok: true; readonly value: Value } | { readonly ok: false; readonly error: Fault };

export function success<Value>(value: Value): { readonly ok: true; readonly value: Value } {
  return { ok: true, value };
}

export function failure<Fault>(error: Fault): { readonly ok: false; readonly error: Fault } {
  return { ok: false, error };
}

export type Parsed<Stored> = Outcome<Stored, ConfigError>;

export interface ParseContext<Stored> {
  readonly previous: Stored;
  /** True when reading a file or the command line, where several lines of one directive may add up. */
  readonly loading: boolean;
  /** This directive was already set by the same configuration, after the last included file. */
  readonly seen: boolean;
  readonly environment: ConfigEnvironment;
}

/** One line that CONFIG REWRITE should write, without the directive's name. */
export interface RewriteLine {
  readonly text: string;
  /** Append the line even if the old file has none for this directive. */
  readonly forced: boolean;
}

export interface DirectiveFlags {
  readonly alias?: string;
  /** CONFIG SET refuses to change it. */
  readonly immutable?: boolean;
  /** Its value is not shown in SLOWLOG, MONITOR and logs. */
  readonly sensitive?: boolean;
  /** It names a file that may have changed, so CONFIG SET acts even if the value is the same. */
  readonly volatile?: boolean;
  /** CONFIG GET shows it only for its exact name. */
  readonly hidden?: boolean;
  /** CONFIG SET requires `enable-protected-configs`. */
  readonly protected?: boolean;
  /** CONFIG SET replies LOADING while the data set is being loaded. */
  readonly denyLoading?: boolean;
}

export type Unit =
  "bytes" | "milliseconds" | "microseconds" | "seconds" | "minutes" | "percent" | "port" | "count";

/**
 * One directive of redis.conf. `Stored` is the exact value, which CONFIG GET and CONFIG REWRITE show. Its numbers are
 * bigint, because several go up to 2^64 - 1. `Read` is the value that the rest of the program uses.
 */
export interface Directive<Stored, Read = Stored> {
  readonly kind: string;
  readonly flags: DirectiveFlags;
  readonly unit?: Unit | undefined;
  readonly initial: Stored;
  /**
   * Returns the schema of a stored value. It also checks values that were not parsed from text. It is built on the
   * first call: building two hundred schemas at the start would take longer than reading the configuration.
   */
  schema(): Schema<Stored>;
  /** A line may have several values. CONFIG SET splits its single argument at spaces. */
  readonly multiple: boolean;
  parse(words: readonly string[], context: ParseContext<Stored>): Parsed<Stored>;
  /** Returns the value as CONFIG GET shows it. */
  format(value: Stored): string;
  read(value: Stored): Read;
  /** Returns the lines for CONFIG REWRITE. If there are none, the lines in the old file are removed. */
  rewrite(value: Stored): readonly RewriteLine[];
  /** Adjusts a valid value to the range in use, where Redis does so without an error. */
  normalize?(value: Stored): Stored;
}

export type Schema<Value> = core.$ZodType<Value>;

/** Returns a function that builds the schema on its first call. */
export function lazily<Value>(build: () => Schema<Value>): () => Schema<Value> {
  let schema: Schema<Value> | undefined;
  return () => {
    schema ??= build();
    return schema;
  };
}

export type AnyDirective = Directive<unknown, unknown>;

/** Checks a value. Returns the first problem that zod reports as the error. */
export function checked<Stored>(schema: Schema<Stored>, candidate: unknown): Parsed<Stored> {
  const result = safeParse(schema, candidate);
  return result.success ? success(result.data) : failure(errorOfIssue(result.error.issues[0]!));
}

function errorOfIssue(issue: core.$ZodIssue): ConfigError {
  if (issue.code === "invalid_value") {
    return { code: "not-one-of", choices: issue.values.map(String) };
  }
  return isPlainCode(issue.message) ? { code: issue.message } : { code: "wrong-type" };
}
