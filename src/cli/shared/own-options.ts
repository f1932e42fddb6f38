/** Reads the options of Atoll's own tools, with errors that are shorter than those of `parseArgs`. */
import { type ParseArgsOptionsConfig, parseArgs } from "node:util";
import { didYouMean } from "../../base/text/spelling.ts";
import { writeText } from "../../terminal/visible.ts";

export interface BadArguments {
  readonly reason: string;
  /** A sentence with a similar option, or "". */
  readonly advice: string;
  /** The option as it was typed, if the problem is that the tool does not have it. */
  readonly unknownOption?: string;
}

/**
 * Returns the values, or what is wrong. `otherNames` are options that the caller has taken out of `argv`. Words that
 * are no options are added to `positionals`, and are an error without it.
 */
export function readOptions<const Options extends ParseArgsOptionsConfig>(
  tool: string,
  argv: readonly string[],
  options: Options,
  otherNames: readonly string[] = [],
  positionals?: string[],
) {
  const args = [...argv];
  const bad = (problem: string): BadArguments => ({
    reason: `${problem}; see atoll ${tool} --help`,
    advice: "",
  });
  for (const token of parseArgs({ args, options, strict: false, tokens: true }).tokens) {
    if (token.kind === "positional") {
      if (positionals === undefined) return bad(`unexpected argument "${token.value}"`);
      positionals.push(token.value);
    }
    if (token.kind !== "option") continue;
    const { name, rawName, value, inlineValue } = token;
    const type = Object.hasOwn(options, name) ? options[name]?.type : undefined;
    const lacksValue = value === undefined || (!inlineValue && /^-./.test(value));
    if (otherNames.includes(rawName) || (type === "string" && lacksValue)) {
      return bad(`${rawName} needs a value`);
    }
    if (type === "boolean" && value !== undefined) return bad(`${rawName} takes no value`);
    if (type !== undefined) continue;
    const names = [...Object.keys(options).map((each) => `--${each}`), ...otherNames];
    const advice = didYouMean(args[token.index]!.split("=")[0]!, names, "");
    return { ...bad(`unknown option ${rawName}`), advice, unknownOption: rawName };
  }
  return parseArgs({ args, options, allowPositionals: true }).values;
}

export function isBad(result: object): result is BadArguments {
  return "reason" in result;
}

export function errorText({ reason, advice }: BadArguments): string {
  return advice === "" ? reason : `${reason}\n${advice}`;
}

/** Prints an error of a tool. Returns the exit code. */
export function reportError(tool: string, text: string): number {
  writeText(2, `atoll ${tool}: ${text}\n`);
  return 1;
}
