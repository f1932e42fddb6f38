/**
 * A subcommand describes its options once, in a `CommandTable`. This file parses arguments by such a table,
 * `option-help.ts` prints its help, and `build/reference/options.ts` lists it in the manual. The rows are made by
 * `src/base/tools/option-rows.ts` and `login-options.ts`. `src/cli/ping.ts` is a short example.
 */
import { type ParseArgsOptionsConfig, parseArgs } from "node:util";
import { didYouMean } from "../../base/text/spelling.ts";
import {
  BadArgument,
  type CommandTable,
  flag,
  type OptionRow,
  type OptionRows,
  spellingsOf,
  type ValuesOf,
} from "../../base/tools/option-rows.ts";
import { writeText } from "../../terminal/visible.ts";
import { helpText } from "./option-help.ts";
import { reportError } from "./report-error.ts";

export interface Arguments<Rows extends OptionRows> {
  readonly kind: "arguments";
  readonly values: ValuesOf<Rows>;
  /** The options that the user has typed, by the names of their rows. */
  readonly given: ReadonlySet<keyof Rows & string>;
  /** The arguments that are not options. */
  readonly words: readonly string[];
}

export interface BadArguments {
  readonly kind: "error";
  readonly reason: string;
  /** A sentence that suggests a similar option, or "". */
  readonly advice: string;
  /** The option as it was typed, if the problem is that the subcommand does not have it. */
  readonly unknownOption?: string;
}

export type ParsedArguments<Rows extends OptionRows> =
  Arguments<Rows> | BadArguments | { readonly kind: "help" };

/** Returns the parsed arguments. If they ask for help or are wrong, prints that and returns the exit code instead. */
export function readArguments<Rows extends OptionRows>(
  table: CommandTable<Rows>,
  argv: readonly string[],
): Arguments<Rows> | number {
  const parsed = parseArguments(table, argv);
  if (parsed.kind === "arguments") return parsed;
  if (parsed.kind === "help") {
    writeText(1, helpText(table));
    return 0;
  }
  reportError(table.name, errorText(parsed));
  return table.badArgumentsCode ?? 1;
}

export function errorText({ reason, advice }: BadArguments): string {
  return advice === "" ? reason : `${reason}\n${advice}`;
}

/** Does what `readArguments` does, but prints nothing. */
export function parseArguments<Rows extends OptionRows>(
  table: CommandTable<Rows>,
  argv: readonly string[],
): ParsedArguments<Rows> {
  // A lone -h asks for help even where -h otherwise names a host.
  if (argv.length === 1 && argv[0] === "-h") return { kind: "help" };
  const split = splitArguments(table, argv);
  if (split.kind === "error") return split;
  const { texts, words } = split;
  if (texts.has("help")) return { kind: "help" };
  try {
    const entries = Object.entries(table.options).map(([name, row]) => [
      name,
      row.read(texts.get(name) ?? [], `--${name}`),
    ]);
    const values = Object.fromEntries(entries) as ValuesOf<Rows>;
    return { kind: "arguments", values, given: new Set(texts.keys()), words };
  } catch (error) {
    if (error instanceof BadArgument) return { kind: "error", reason: error.message, advice: "" };
    throw error;
  }
}

interface SplitArguments {
  readonly kind: "split";
  /** The text of each occurrence of an option, by the name of its row. */
  readonly texts: ReadonlyMap<string, readonly string[]>;
  readonly words: readonly string[];
}

function splitArguments(
  table: CommandTable,
  argv: readonly string[],
): SplitArguments | BadArguments {
  const bad = (problem: string): BadArguments => ({
    kind: "error",
    reason: `${problem}; see atoll ${table.name} --help`,
    advice: "",
  });
  const rows = rowsBySpelling(table.options);
  const texts = new Map<string, string[]>();
  const words: string[] = [];
  const config = { args: [...argv], options: tokenizerOptions(rows) };
  for (const token of parseArgs({ ...config, strict: false, tokens: true }).tokens) {
    if (token.kind === "positional") {
      if (words.length === (table.wordsMax ?? 0))
        return bad(`unexpected argument "${token.value}"`);
      words.push(token.value);
    }
    if (token.kind !== "option") continue;
    const { rawName, value, inlineValue } = token;
    const found = rows.get(rawName);
    if (found === undefined) {
      const longNames = [...rows.keys()].filter((spelling) => spelling.startsWith("--"));
      const advice = didYouMean(argv[token.index]?.split("=")[0] ?? rawName, longNames, "");
      return { ...bad(`unknown option ${rawName}`), advice, unknownOption: rawName };
    }
    const { name, row } = found;
    const isOption = (word: string): boolean =>
      row.mayBeginWithDash ? rows.has(word) : /^-./.test(word);
    if (row.placeholder === undefined) {
      if (value !== undefined) return bad(`${rawName} takes no value`);
    } else if (value === undefined || (!inlineValue && isOption(value))) {
      return bad(`${rawName} needs a value`);
    }
    texts.set(name, [...(texts.get(name) ?? []), value ?? ""]);
  }
  return { kind: "split", texts, words };
}

type RowsBySpelling = ReadonlyMap<string, { readonly name: string; readonly row: OptionRow }>;

/** The row for help comes first, so that a subcommand's own -h replaces its short name. */
function rowsBySpelling(options: OptionRows): RowsBySpelling {
  const all: OptionRows = { help: flag("show the help", { short: "h" }), ...options };
  return new Map(
    Object.entries(all).flatMap(([name, row]) =>
      spellingsOf(name, row).map((spelling) => [spelling, { name, row }] as const),
    ),
  );
}

/** Tells `parseArgs` which spellings are followed by a value. */
function tokenizerOptions(rows: RowsBySpelling): ParseArgsOptionsConfig {
  const options: ParseArgsOptionsConfig = {};
  for (const [spelling, { row }] of rows) {
    const name = spelling.replace(/^-+/, "");
    const type = row.placeholder === undefined ? "boolean" : "string";
    options[name] = name.length === 1 ? { type, short: name } : { type };
  }
  return options;
}
