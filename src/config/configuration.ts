/** The server's configuration: the values of all directives, and CONFIG GET and CONFIG SET. */
import { settingValueBytesMax } from "../base/limits.ts";
import { globMatch } from "../base/text/glob.ts";
import {
  type ConfigEnvironment,
  checked,
  failure,
  type Outcome,
  type ParseContext,
  type Parsed,
  success,
} from "./directive.ts";
import {
  type DirectiveEntry,
  type DirectiveName,
  directiveEntries,
  directiveNames,
  directiveOf,
  findDirective,
  type ReadOf,
  type StoredOf,
} from "./directives.ts";
import type { ConfigError, Place, SetFailure } from "./errors.ts";
import { splitArguments } from "./quoting.ts";

const tooLong: ConfigError = {
  code: "refused",
  reason: `the value is longer than ${settingValueBytesMax} bytes`,
};

/** Lines of redis.conf that are not directives with a value, so CONFIG GET does not show them. */
export interface FileOnlyLines {
  /** The words of each `user` line, without `user`. */
  readonly users: (readonly string[])[];
  /** The same from included files, which CONFIG REWRITE cannot change. */
  readonly includedUsers: (readonly string[])[];
  /** The path of each `loadmodule` line, and those arguments that have set no directive. */
  readonly modules: (readonly string[])[];
  /** `rename-command` lines in order. An empty target removes the command. */
  readonly renames: { readonly source: string; readonly target: string }[];
  readonly sentinel: SentinelLine[];
}

export interface SentinelLine extends Place {
  /** The words after `sentinel`. */
  readonly words: readonly string[];
}

const sentinelPort = 26379;

/**
 * Applies changed directives. Returns the reason when that fails. The whole CONFIG SET is then undone, and the
 * listeners that have already run are called again with the old values.
 */
export type ChangeListener = (changed: readonly DirectiveName[]) => string | undefined;

export interface SetOptions {
  /** The data set is being loaded. */
  readonly loading?: boolean;
  /** The client is connected from this host, so `enable-protected-configs local` allows the change. */
  readonly local?: boolean;
}

interface Subscription {
  readonly names: ReadonlySet<DirectiveName>;
  readonly listener: ChangeListener;
}

/**
 * The values of all directives. They are read by name, with their own types, and shown and set as in CONFIG. Texts are
 * Latin-1, one character per byte.
 */
export class Configuration {
  readonly fileOnly: FileOnlyLines = {
    users: [],
    includedUsers: [],
    modules: [],
    renames: [],
    sentinel: [],
  };
  /** Lines for the log about what was loaded, but is probably not what its author meant. */
  readonly loadWarnings: string[] = [];
  readonly environment: ConfigEnvironment;
  /** Grows whenever a value is set. */
  changeCount = 0;
  private readonly isSentinel: boolean;
  private readonly values = new Map<DirectiveName, unknown>();
  private readonly read = new Map<DirectiveName, unknown>();
  private readonly seen = new Set<DirectiveName>();
  /** The directives that have a line in any file, or among the options. */
  private readonly written = new Set<string>();
  private readonly subscriptions: Subscription[] = [];

  constructor(
    options: {
      /** The absolute working directory. */
      readonly directory: string;
      readonly isSentinel?: boolean;
    },
    modules: { readonly environment: ConfigEnvironment },
  ) {
    this.environment = modules.environment;
    for (const name of directiveNames) this.put(name, directiveOf(name).initial);
    this.put("dir", options.directory);
    this.isSentinel = options.isSentinel === true;
    if (this.isSentinel) this.load(findDirective("port")!, [String(sentinelPort)]);
  }

  get mode(): "standalone" | "cluster" | "sentinel" {
    if (this.isSentinel) return "sentinel";
    return this.get("cluster-enabled") ? "cluster" : "standalone";
  }

  /** Returns the value of a directive, by its primary name. */
  get<Name extends DirectiveName>(name: Name): ReadOf<Name> {
    return this.read.get(name) as ReadOf<Name>;
  }

  /** The port that the log and INFO show: the TLS port if there is no other. */
  get clientPort(): number {
    return this.get("port") || this.get("tls-port");
  }

  /** Returns the value as CONFIG GET shows it. */
  text(name: DirectiveName): string {
    return directiveOf(name).format(this.values.get(name));
  }

  /** Returns the exact value, which `overwrite` accepts and CONFIG REWRITE writes. */
  stored<Name extends DirectiveName>(name: Name): StoredOf<Name> {
    return this.values.get(name) as StoredOf<Name>;
  }

  /**
   * Sets a value without the rules of CONFIG SET and without calling the listeners. For changes by the server itself:
   * REPLICAOF, or a maxclients that the system does not allow.
   */
  overwrite<Name extends DirectiveName>(
    name: Name,
    value: StoredOf<Name>,
  ): Outcome<void, ConfigError> {
    const valid = checked(directiveOf(name).schema(), value);
    if (!valid.ok) return valid;
    this.put(name, value);
    return success(undefined);
  }

  /**
   * Registers a listener for CONFIG SET. It is called once per command that has changed at least one of the names.
   * Listeners run in the order of registration.
   */
  onChange(names: readonly DirectiveName[], listener: ChangeListener): void {
    this.subscriptions.push({ names: new Set(names), listener });
  }

  /** Executes CONFIG GET: returns name and value of all directives that match a pattern, each name once. */
  matching(patterns: readonly string[]): readonly (readonly [name: string, value: string])[] {
    const shown = new Map<string, readonly [string, string]>();
    const add = (key: string, as: string, { name }: DirectiveEntry) => {
      if (!shown.has(key)) shown.set(key, [as, this.text(name)]);
    };
    for (const pattern of patterns) {
      if (!/[[*?]/.test(pattern)) {
        const entry = findDirective(pattern);
        // Redis returns the name as the client has written it.
        if (entry !== undefined) add(entry.shownName, pattern, entry);
        continue;
      }
      for (const entry of directiveEntries.values()) {
        if (entry.directive.flags.hidden === true) continue;
        if (globMatch(pattern, entry.shownName, true)) {
          add(entry.shownName, entry.shownName, entry);
        }
      }
    }
    return [...shown.values()];
  }

  /**
   * Executes CONFIG SET. `words` are the arguments after SET. Either all of them take effect or none. Returns the names
   * that have changed.
   */
  set(
    words: readonly string[],
    options: SetOptions = {},
  ): Outcome<readonly DirectiveName[], SetFailure> {
    if (words.length % 2 !== 0) return failure({ code: "odd-arguments" });
    const admitted = this.findSettable(words, options);
    if (!admitted.ok) return admitted;
    const before = new Map<DirectiveName, unknown>();
    const changed: DirectiveName[] = [];
    for (const { entry, value } of admitted.value) {
      const { name, directive } = entry;
      const previous = this.values.get(name);
      const parsed =
        value.length > settingValueBytesMax
          ? failure(tooLong)
          : directive.parse(
              directive.multiple ? splitAtSpaces(value) : [value],
              this.context(name, false),
            );
      if (!parsed.ok) {
        this.restore(before);
        return failure({ code: "failed", name: entry.shownName, error: parsed.error });
      }
      if (!before.has(name)) before.set(name, previous);
      this.put(name, directive.normalize?.(parsed.value) ?? parsed.value);
      if (directive.flags.volatile || directive.format(previous) !== this.text(name))
        changed.push(name);
    }
    if (changed.length === 0) return success(changed);
    const refused = this.notifyListeners(changed, before);
    return refused === undefined ? success(changed) : failure(refused);
  }

  /** Sets one directive of the configuration that is loaded at the start. `words` are those after the name. */
  load(entry: DirectiveEntry, words: readonly string[]): Parsed<void> {
    const { name, directive } = entry;
    let values = words;
    if (!directive.multiple) {
      if (words.length !== 1) return failure({ code: "argument-count" });
    } else if (words.length === 1 && words[0] !== "") {
      // One quoted word may contain all values: --save "3600 1 300 100".
      values = splitArguments(words[0]!) ?? [];
    }
    const parsed = directive.parse(values, this.context(name, true));
    if (!parsed.ok) return parsed;
    this.put(name, parsed.value);
    this.seen.add(name);
    this.written.add(name);
    return success(undefined);
  }

  /** As `load`, for an argument of a module. As in Redis, a line of the directive wins, wherever it stands. */
  loadUnlessWritten(entry: DirectiveEntry, word: string): Parsed<void> {
    if (this.written.has(entry.name)) return success(undefined);
    const loaded = this.load(entry, [word]);
    this.written.delete(entry.name);
    return loaded;
  }

  /**
   * Call this after an included file. The next `save` line then replaces the save points of that file, so that the
   * lines CONFIG REWRITE has written take effect.
   */
  endInclude(): void {
    this.seen.clear();
  }

  /**
   * Adjusts loaded values to their valid ranges, and checks directives that depend on each other. Returns an error, or
   * undefined.
   */
  finishLoading(): ConfigError | undefined {
    const logFile = this.get("logfile");
    if (logFile !== "") {
      const reason = this.environment.logFileFault(logFile);
      if (reason !== undefined) return { code: "log-file", reason };
    }
    if (this.isSentinel) {
      for (const name of ["appendonly", "cluster-enabled"] as const) this.put(name, false);
      this.put("replicaof", undefined);
      this.put("save", []);
    }
    if (this.get("cluster-enabled") && this.get("replicaof") !== undefined) {
      return { code: "replica-in-cluster" };
    }
    this.put("hz", directiveOf("hz").normalize!(this.stored("hz")));
    return undefined;
  }

  /** Finds all names and checks whether the client may set them, before any value is parsed. */
  private findSettable(
    words: readonly string[],
    options: SetOptions,
  ): Outcome<readonly { entry: DirectiveEntry; value: string }[], SetFailure> {
    const pairs: { entry: DirectiveEntry; value: string }[] = [];
    for (let i = 0; i < words.length; i += 2) {
      const given = words[i]!;
      const entry = findDirective(given);
      if (entry === undefined) return failure({ code: "unknown-option", name: given });
      const { flags } = entry.directive;
      if (flags.immutable === true) return refusal(given, "immutable");
      if (flags.protected === true && !this.allowsProtected(options)) {
        return refusal(given, "protected");
      }
      if (flags.denyLoading === true && options.loading === true) {
        return failure({ code: "loading" });
      }
      // A name and its alias may both be given: Redis treats them as two directives.
      if (pairs.some((pair) => pair.entry === entry)) return refusal(given, "duplicate");
      pairs.push({ entry, value: words[i + 1]! });
    }
    return success(pairs);
  }

  private allowsProtected(options: SetOptions): boolean {
    const allowed = this.get("enable-protected-configs");
    return allowed === "yes" || (allowed === "local" && options.local === true);
  }

  private notifyListeners(
    changed: readonly DirectiveName[],
    before: ReadonlyMap<DirectiveName, unknown>,
  ): SetFailure | undefined {
    const notified: Subscription[] = [];
    for (const subscription of this.subscriptions) {
      if (!changed.some((name) => subscription.names.has(name))) continue;
      const theirs = changed.filter((name) => subscription.names.has(name));
      notified.push(subscription);
      const reason = subscription.listener(theirs);
      if (reason === undefined) continue;
      this.restore(before);
      for (const { names, listener } of notified)
        listener(changed.filter((name) => names.has(name)));
      return { code: "failed", name: theirs[0]!, error: { code: "refused", reason } };
    }
    return undefined;
  }

  private restore(before: ReadonlyMap<DirectiveName, unknown>): void {
    for (const [name, value] of before) {
      this.put(name, value);
      if (name === "dir") this.environment.changeDirectory(this.get("dir"));
    }
  }

  private context(name: DirectiveName, loading: boolean): ParseContext<unknown> {
    return {
      previous: this.values.get(name),
      loading,
      seen: this.seen.has(name),
      environment: this.environment,
    };
  }

  private put(name: DirectiveName, value: unknown): void {
    this.changeCount++;
    this.values.set(name, value);
    this.read.set(name, directiveOf(name).read(value));
  }
}

function refusal(name: string, code: "immutable" | "protected" | "duplicate") {
  return failure<SetFailure>({ code: "failed", name, error: { code } });
}

/** Splits at every single space, as CONFIG SET does. Two spaces in a row produce an empty word. */
function splitAtSpaces(text: string): readonly string[] {
  return text === "" ? [] : text.split(" ");
}
