/**
 * The types of a subcommand's option table, and a constructor for each kind of option, such as a flag, a count or a
 * duration.
 */
import { type BareUnit, parseDuration, shortDuration } from "../text/duration.ts";

export interface CommandTable<Rows extends OptionRows = OptionRows> {
  /** The words after `atoll`, such as "sentinel check". */
  readonly name: string;
  /** The forms of the command, each without `atoll` and the name. */
  readonly usage: readonly string[];
  /** What the command does. The help prints it before the options, with its line breaks. */
  readonly about: string;
  /** The rows by the options' long names. `--help` needs no row. */
  readonly options: Rows;
  /** Text that the help prints after the options. */
  readonly notes?: string;
  /** How many arguments besides options the command accepts. The default is none. */
  readonly wordsMax?: number;
  /** The exit code for wrong arguments. The default is 1. */
  readonly badArgumentsCode?: number;
}

export interface RowSettings {
  /** A letter, such as "p" for -p. */
  readonly short?: string;
  /** Further long names. */
  readonly aliases?: readonly string[];
  /** The help lists the row under this heading. */
  readonly group?: string;
  /** Accepts a value such as `-x7`, as a password may be, unless the value is one of the command's options. */
  readonly mayBeginWithDash?: boolean;
}

export interface OptionRow<Value = unknown> extends RowSettings {
  /** What the help shows for the value, such as FILE. A flag has none. */
  readonly placeholder?: string;
  /** One line without a full stop. The help wraps it. */
  readonly about: string;
  /** Converts the texts of all occurrences of the option, which may be none. Throws `BadArgument`. */
  readonly read: (texts: readonly string[], option: string) => Value;
}

export type OptionRows = Readonly<Record<string, OptionRow>>;

export type ValuesOf<Rows extends OptionRows> = {
  readonly [Name in keyof Rows]: ReturnType<Rows[Name]["read"]>;
};

/** Its message tells the user what is wrong with an argument. */
export class BadArgument extends Error {}

export function flag(about: string, settings: RowSettings = {}): OptionRow<boolean> {
  return { ...settings, about, read: (texts) => texts.length > 0 };
}

/** An option whose value `parse` converts, or refuses with `BadArgument`. If it is repeated, the last one counts. */
export function parsed<Value>(
  placeholder: string,
  about: string,
  parse: (text: string, option: string) => Value,
  settings: RowSettings = {},
): OptionRow<Value | undefined> {
  const read = (texts: readonly string[], option: string): Value | undefined => {
    const last = texts.at(-1);
    return last === undefined ? undefined : parse(last, option);
  };
  return { ...settings, placeholder, about, read };
}

export function text(
  placeholder: string,
  about: string,
  settings: RowSettings = {},
): OptionRow<string | undefined> {
  return parsed(placeholder, about, (value) => value, settings);
}

/** An option that may be given several times. */
export function repeated(placeholder: string, about: string): OptionRow<readonly string[]> {
  return { placeholder, about, read: (texts) => texts };
}

export function count(
  placeholder: string,
  about: string,
  min: number,
  max: number,
): OptionRow<number | undefined> {
  return parsed(placeholder, about, (value, option) => parseCount(option, value, min, max));
}

export function parseCount(subject: string, typed: string, min: number, max: number): number {
  const value = Number(typed);
  if (/^\d+$/.test(typed) && value >= min && value <= max) return value;
  throw new BadArgument(`${subject} must be a whole number from ${min} to ${max}, not "${typed}"`);
}

export interface DurationRange {
  /** The unit of a number that is given without one. */
  readonly bareUnit: BareUnit;
  readonly minMs?: number;
  readonly maxMs?: number;
}

/** An option such as `--timeout 30s`. Its value is in milliseconds. */
export function duration(about: string, range: DurationRange): OptionRow<number | undefined> {
  const { bareUnit, minMs = 1, maxMs = Infinity } = range;
  const bare = `a bare number means ${bareUnit === "s" ? "seconds" : "milliseconds"}`;
  return parsed("TIME", `${about}; ${bare}`, (typed, option) => {
    const ms = parseDuration(typed, bareUnit);
    if (ms !== undefined && ms >= minMs && ms <= maxMs) return ms;
    const bounds =
      maxMs === Infinity
        ? `of at least ${shortDuration(minMs)}`
        : `from ${shortDuration(minMs)} to ${shortDuration(maxMs)}`;
    throw new BadArgument(`${option} needs a time ${bounds}, such as 30s or 5m; ${bare}`);
  });
}

/** Gives a row a default, written as a user would type it. The help shows it. */
export function withDefault<Value>(
  typed: string,
  row: OptionRow<Value | undefined>,
): OptionRow<Value> {
  return {
    ...row,
    about: `${row.about} (default ${typed})`,
    read: (texts, option) => row.read(texts.length > 0 ? texts : [typed], option) as Value,
  };
}

/** Puts rows under a heading of the help. */
export function grouped<Rows extends OptionRows>(group: string, rows: Rows): Rows {
  const entries = Object.entries(rows).map(([name, row]) => [name, { ...row, group }]);
  return Object.fromEntries(entries) as Rows;
}

/** Returns every way to type an option, such as -a, --password and --pass. */
export function spellingsOf(name: string, { short, aliases = [] }: RowSettings): string[] {
  const longNames = [name, ...aliases].map((each) => `--${each}`);
  return short === undefined ? longNames : [`-${short}`, ...longNames];
}
