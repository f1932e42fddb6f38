/** Reads the command line of the client. */
import { didYouMean } from "../../base/text/spelling.ts";
import { tlsOptionNames } from "../../remote/tls-options.ts";
import { clusterOptions } from "./cluster-options.ts";
import { Exit } from "./exit.ts";
import { optionsWithValue, plainOptions } from "./option-table.ts";
import { type ClusterOptions, defaultOptions, msWithUnit, type Options } from "./options.ts";
import { type Output, refuse } from "./output.ts";

const clusterNumbers = ["replicas", "shards", "slots", "timeout", "pipeline", "threshold"];

/** The options that are not the cluster manager's own. */
const clientOptionNames: readonly string[] = [
  ...Object.keys(plainOptions),
  ...Object.keys(optionsWithValue),
  ...tlsOptionNames,
  "--help",
  "--version",
];

export interface Texts {
  readonly help: string;
  readonly version: string;
}

/** Reads the options. The first word that is none begins the command. */
export function parseOptions(
  words: readonly string[],
  output: Output,
  texts: Texts,
  isOwnCommand = false,
): Options {
  const forTerminal = output.isTerminal || process.env["FAKETTY"] !== undefined;
  const options = { ...defaultOptions(forTerminal), isOwnCommand };
  const forCluster: ClusterOptions = new Map();
  let at = 0;
  while (at < words.length) {
    const word = words[at]!;
    const isLast = at === words.length - 1;
    if (word === "--help" || (word === "-h" && isLast)) printAndExit(output, texts.help);
    if (word === "-v" || word === "--version") printAndExit(output, texts.version);
    const known = readKnown(words, at, options, output);
    const next = known ?? readClusterWord(words, at, options, forCluster, output, texts);
    if (next === undefined) {
      if (!word.startsWith("-")) break;
      refuse(output, unknownOption(word, options));
    }
    at = next;
  }
  options.command = words.slice(at);
  checkOptions(options, output);
  return options;
}

/** `atoll cluster` has its options without the prefix. */
function shownOption(word: string, { isOwnCommand }: Options): string {
  return isOwnCommand ? word.replace(/^--cluster-/, "--") : word;
}

/** Returns the error for a word that begins with a minus sign and was not taken. */
function unknownOption(word: string, options: Options): string {
  const ofCluster = [...clusterOptions.keys()];
  const names = [
    ...ofCluster.map((name) => `--cluster-${name}`),
    ...clientOptionNames,
    "--cluster",
  ].map((name) => shownOption(name, options));
  const shown = shownOption(word, options);
  const prefixed = word.replace("--", "--cluster-");
  const isKnown = names.includes(shown);
  const gap = options.isOwnCommand ? " " : "\n";
  let advice = isKnown ? "" : didYouMean(shown, names, gap);
  if (!isKnown && names.includes(prefixed)) advice = `${gap}Did you mean '${prefixed}'?`;
  if (!isKnown && names.includes(shown.split("=")[0]!))
    advice = `${gap}Put a space before the value, not '='.`;
  if (!options.isOwnCommand) {
    return `Unrecognized option or bad number of args for: '${word}'${advice}`;
  }
  const problem = isKnown ? `${shown} needs a value` : `unknown option ${shown}`;
  return `atoll cluster: ${problem}.${advice} See 'atoll cluster help ${options.cluster?.name ?? "<command>"}'.`;
}

/** Each reader returns the position after what it read, or undefined if the word is not its own. */
function readKnown(
  words: readonly string[],
  at: number,
  options: Options,
  output: Output,
): number | undefined {
  const word = words[at]!;
  const value = words[at + 1];
  const tlsWords = options.tls.take(words, at, "latin1");
  if (tlsWords > 0) return at + tlsWords;
  if (Object.hasOwn(plainOptions, word)) {
    plainOptions[word]?.(options, "", output);
    return at + 1;
  }
  if (!Object.hasOwn(optionsWithValue, word) || value === undefined) return undefined;
  optionsWithValue[word]?.(options, value, output);
  return at + 2;
}

function readClusterWord(
  words: readonly string[],
  at: number,
  options: Options,
  forCluster: ClusterOptions,
  output: Output,
  texts: Texts,
): number | undefined {
  const word = words[at]!;
  const value = words[at + 1];
  if (word === "--cluster") {
    if (value === undefined || options.cluster !== undefined) {
      output.printError(texts.help);
      throw new Exit(1);
    }
    const end = endOfArguments(words, at + 2, value === "call");
    options.cluster = { name: value, args: words.slice(at + 2, end), options: forCluster };
    return end;
  }
  if (word === "--cluster-weight" && value !== undefined) {
    return readWeights(words, at + 1, forCluster, output);
  }
  const given = word.startsWith("--cluster-") ? word.slice("--cluster-".length) : "";
  const option = clusterOptions.get(given);
  if (option !== undefined) {
    const { name, hasValue } = option;
    if (hasValue && value === undefined) return undefined;
    if (clusterNumbers.includes(name) && value && Number.isNaN(Number.parseFloat(value))) {
      refuse(output, `${shownOption(word, options)} needs a number, not '${value}'.`);
    }
    const text = hasValue ? (value ?? "") : "";
    forCluster.set(name, name === "timeout" ? String(msWithUnit(text) ?? text) : text);
    return at + (hasValue ? 2 : 1);
  }
  if (options.cluster === undefined || word.startsWith("-")) return undefined;
  // Arguments may also follow the options. Only the first group counts.
  const end = endOfArguments(words, at);
  if (options.cluster.args.length === 0) options.cluster.args = words.slice(at, end);
  else
    output.printError(
      `Warning: ignoring what follows the options: ${words.slice(at, end).join(" ")}\n`,
    );
  return end;
}

/** Arguments end where an option begins. Those of `call` may also have a minus sign: `incrby key -1`. */
function endOfArguments(words: readonly string[], start: number, isCall = false): number {
  let end = start;
  while (end < words.length && (!words[end]!.startsWith("-") || (isCall && !isOption(words[end]!))))
    end++;
  return end;
}

function isOption(word: string): boolean {
  // After `call`, these are more likely numbers: `incrby key -4`.
  if (word === "-4" || word === "-6") return false;
  // redis-cli lacks this spelling, so it remains an argument of the command.
  if (word === "--password") return false;
  return (
    word.startsWith("--cluster-") ||
    Object.hasOwn(plainOptions, word) ||
    Object.hasOwn(optionsWithValue, word)
  );
}

/** Weights are stored as one text, `name=weight` separated by blanks. */
function readWeights(
  words: readonly string[],
  start: number,
  forCluster: ClusterOptions,
  output: Output,
): number {
  if (forCluster.has("weight")) {
    output.printError(
      "WARNING: you cannot use --cluster-weight more than once.\n" +
        "You can set more weights by adding them as a space-separated list, ie:\n" +
        "--cluster-weight n1=w n2=w\n",
    );
    throw new Exit(1);
  }
  let end = start;
  while (end < words.length && !words[end]!.startsWith("--") && words[end]!.includes("=")) end++;
  if (end > start) forCluster.set("weight", words.slice(start, end).join(" "));
  return end;
}

function checkOptions(options: Options, output: Output): void {
  if (options.socketPath !== undefined && options.followRedirects) {
    refuse(output, "Options -c and -s are mutually exclusive.");
  }
  if (options.resp2 && options.resp3 === true) {
    refuse(output, "Options -2 and -3 are mutually exclusive.");
  }
  if (options.password !== undefined && options.warnOfPassword) {
    output.printError(
      "Warning: Using a password with '-a' or '-u' option on the command line interface may not be safe.\n",
    );
  }
  if (options.lastFromInput && options.inputTag !== undefined) {
    refuse(output, "Options -x and -X are mutually exclusive.");
  }
}

function printAndExit(output: Output, text: string): never {
  output.print(text);
  throw new Exit(0);
}
