/** Loads the configuration at the start: redis.conf with its included files, standard input and the command line. */

import { untilZero } from "../base/bytes/bytes.ts";
import { trimEnd } from "../base/text/characters.ts";
import { cleanText } from "../base/text/saved-text.ts";
import { lineAdvice, pathAdvice, placeText, redacted, redactedError, slipAt } from "./advice.ts";
import type { Configuration } from "./configuration.ts";
import { missingFile } from "./directive.ts";
import { findDirective } from "./directives.ts";
import type { ConfigError, LoadFailure, Origin, Place } from "./errors.ts";
import { loadModule } from "./load-module.ts";
import { splitArguments, trimLine } from "./quoting.ts";
import { SettingsSize } from "./settings-size.ts";

/** Directives of older versions of Redis. They have no effect, but must have exactly one argument. */
const removedDirectives: ReadonlySet<string> = new Set([
  "list-max-ziplist-entries",
  "list-max-ziplist-value",
  "lua-replicate-commands",
]);

/** A file that includes itself must cause an error and not a stack overflow. */
const includeDepthMax = 64;

export interface LoadSources {
  /** The path of redis.conf, or undefined when none was given. */
  readonly path?: string | undefined;
  /** The text of standard input, if the command line has a `-`. */
  readonly standardInput?: string | undefined;
  /** Lines from the command line (`parseCommandLine`). */
  readonly options?: string | undefined;
}

/** A clean text with lines of the configuration. */
interface Source {
  readonly origin: Origin;
  /** For messages: the path, if it is a file. */
  readonly name: string;
  readonly text: string;
}

/**
 * Loads the configuration at the start: the file, then standard input, then the command line. Later lines replace
 * earlier ones. Returns undefined on success; after a failure the configuration must not be used.
 */
export function loadConfiguration(
  configuration: Configuration,
  { path, standardInput, options }: LoadSources,
): LoadFailure | undefined {
  const total = new SettingsSize();
  const sources = path === undefined ? [] : readFiles(configuration, path, true, total);
  if (!Array.isArray(sources)) return sources;
  if (standardInput !== undefined) {
    sources.push({ origin: "input", name: "standard input", text: cleanText(standardInput) });
  }
  if (options !== undefined) sources.push({ origin: "options", name: "", text: options });
  return new Loader(configuration, path, total).run(sources);
}

/**
 * Reads the files that match a pattern. If there are none, the pattern itself is taken as the path, because a directory
 * may have `[` in its name. That file may be missing unless `isRequired`.
 */
function readFiles(
  { environment }: Configuration,
  pattern: string,
  isRequired: boolean,
  total: SettingsSize,
): Source[] | LoadFailure {
  const isPattern = /[*?[]/.test(pattern);
  const matches = isPattern ? environment.expandPattern(pattern) : [];
  const sources: Source[] = [];
  for (const path of matches.length > 0 ? matches : [pattern]) {
    const file = environment.readFile(path);
    if (file.ok) total.add(`${file.value}\n`);
    if (total.exceededBytes !== undefined) {
      const reason = `the configuration and its included files are larger than ${total.exceededBytes} bytes`;
      return { code: "unreadable", path, reason };
    }
    if (file.ok) sources.push({ origin: "file", name: path, text: cleanText(file.value) });
    else if (isRequired || !isPattern || matches.length > 0 || file.error !== missingFile) {
      return { code: "unreadable", path, reason: file.error, advice: pathAdvice(path, file.error) };
    }
  }
  return sources;
}

class Loader {
  /** The number of `include` lines that lead to the current line. */
  private depth = 0;
  private readonly userNames = new Set<string>();
  private readonly includedUserNames = new Set<string>();
  /** Whether a command of this name exists, for the names that `rename-command` has changed. */
  private readonly renamed = new Map<string, boolean>();

  constructor(
    private readonly configuration: Configuration,
    private readonly mainPath: string | undefined,
    private readonly total: SettingsSize,
  ) {}

  run(sources: readonly Source[]): LoadFailure | undefined {
    for (const source of sources) {
      for (const [index, rawLine] of source.text.split("\n").entries()) {
        // A power failure may leave zero bytes at the end of a file.
        const line = trimLine(trimEnd(rawLine, "\0 \t\r"));
        if (line === "" || (line.startsWith("#") && !line.includes("\0"))) continue;
        const place = { origin: source.origin, file: source.name, lineNumber: index + 1, line };
        const failed = this.line(place);
        if (failed !== undefined)
          return isLoadFailure(failed) ? failed : lineFailure(place, failed, this.mainPath);
        const slip = slipAt(place);
        if (slip !== undefined) this.warn(place, slip);
      }
    }
    const error = this.configuration.finishLoading();
    return error === undefined ? undefined : { code: "whole", error };
  }

  private warn(place: Place, text: string): undefined {
    this.configuration.loadWarnings.push(`WARNING: ${placeText(place)} ${text}`);
  }

  private line(place: Place): ConfigError | LoadFailure | undefined {
    // Redis ignores the rest of such a line and joins it with the next one, which may be the one with the password.
    if (place.line.includes("\0")) return { code: "zero-byte" };
    const words = splitArguments(place.line);
    if (words === undefined) return { code: "unbalanced-quotes" };
    if (words.length === 0) return undefined;
    const name = words[0]!.toLowerCase();
    const values = words.slice(1);
    const entry = findDirective(name);
    if (entry !== undefined) {
      const loaded = this.configuration.load(entry, values);
      return loaded.ok ? undefined : loaded.error;
    }
    if (removedDirectives.has(name) && values.length === 1) {
      return this.warn(place, `has no effect: '${name}' is obsolete.`);
    }
    return this.fileOnly(name, values, place);
  }

  private fileOnly(
    name: string,
    values: readonly string[],
    place: Place,
  ): ConfigError | LoadFailure | undefined {
    const { fileOnly } = this.configuration;
    if (name === "include" && values.length === 1) return this.include(values[0]!, place);
    if (name === "rename-command" && values.length === 2) {
      return this.rename(values[0]!, values[1]!);
    }
    if (name === "user" && values.length >= 1) return this.user(values);
    if (name === "loadmodule" && values.length >= 1) return loadModule(this.configuration, values);
    if (name.includes(".")) {
      if (values.length === 0) return { code: "module-setting" };
      // `replicaof=127.0.0.1` has a dot, too.
      if (!/^[a-z_][\w-]*(?:\.[a-z_][\w-]*)+$/.test(name)) return { code: "bad-directive" };
      return this.warn(
        place,
        `has no effect: '${name}' is a setting of a module, and none is loaded.`,
      );
    }
    if (name === "sentinel") {
      // Without arguments, the line only selects the mode, which happens before any line is read.
      if (values.length === 0) return undefined;
      if (this.configuration.mode !== "sentinel") return { code: "sentinel-mode" };
      fileOnly.sentinel.push({ ...place, words: values });
      return undefined;
    }
    return { code: "bad-directive" };
  }

  private user(values: readonly string[]): ConfigError | undefined {
    const { fileOnly, environment } = this.configuration;
    const name = values[0]!;
    const names = this.depth === 0 ? this.userNames : this.includedUserNames;
    if (names.has(name)) {
      const reason = "Duplicate user found. A user can only be defined once in config files";
      return { code: "user-declaration", argument: name, reason };
    }
    const fault = environment.userFault(["user", ...values]);
    if (fault !== undefined) return { code: "user-declaration", ...fault };
    names.add(name);
    (this.depth === 0 ? fileOnly.users : fileOnly.includedUsers).push(values);
    return undefined;
  }

  private include(path: string, place: Place): ConfigError | LoadFailure | undefined {
    if (this.depth >= includeDepthMax) return { code: "include-depth" };
    const sources = readFiles(this.configuration, path, false, this.total);
    if (!Array.isArray(sources)) {
      const advice = [...(sources.advice ?? []), `It is included by ${placeText(place)}.`];
      return { ...sources, advice };
    }
    if (sources.length === 0) this.warn(place, `has no effect: no file matches '${path}'.`);
    this.depth++;
    const failed = this.run(sources);
    this.depth--;
    this.configuration.endInclude();
    return failed;
  }

  private rename(source: string, target: string): ConfigError | undefined {
    const { fileOnly, environment } = this.configuration;
    const exists = (name: string): boolean => this.renamed.get(name) ?? environment.isCommand(name);
    const from = source.toLowerCase();
    const to = target.toLowerCase();
    if (!exists(from)) return { code: "rename-unknown" };
    // The old name is free now, so a command may be renamed to itself.
    if (to !== "" && to !== from && exists(to)) return { code: "rename-taken" };
    this.renamed.set(from, false).set(to, true);
    fileOnly.renames.push({ source, target });
    return undefined;
  }
}

/** Describes a line that cannot be used, without its password. */
export function lineFailure(
  place: Place,
  error: ConfigError,
  mainPath: string | undefined,
): LoadFailure {
  const { origin, file, lineNumber } = place;
  const line = untilZero(place.line);
  const advice = lineAdvice(place, error);
  if (origin === "file" && file !== mainPath) advice.push(`The line is in ${file}.`);
  const shown = { redacted: redacted(line), error: redactedError(line, error) };
  return { code: "line", origin, lineNumber, line, ...shown, advice };
}

function isLoadFailure(failed: ConfigError | LoadFailure): failed is LoadFailure {
  return failed.code === "line" || failed.code === "whole" || failed.code === "unreadable";
}
