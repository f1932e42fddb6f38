/** The options of `npm test`. */
import { parseArgs } from "node:util";

export const USAGE = `usage: npm test -- [options] [pattern ...]

  pattern             only test files whose path contains it, also slow ones
  --changed [COMMIT]  only test files that the changes since COMMIT affect (default: HEAD)
  --shard=I/N         only the I-th of N parts of similar cost, to split a run across machines
  --install           also the slow tests of the packages, test/install/*.install.ts
  --no-skips          a skipped test counts as failed
  --record            write the costs of the files that pass to test/costs-*.tsv
  --checks            only the types, the lint and the builds`;

export interface TestOptions {
  readonly patterns: readonly string[];
  readonly changed?: string | undefined;
  readonly shard?: string | undefined;
  readonly install?: boolean | undefined;
  readonly "no-skips"?: boolean | undefined;
  readonly record?: boolean | undefined;
  readonly checks?: boolean | undefined;
}

/** Throws an error that names a wrong argument. */
export function parseOptions(args: readonly string[]): TestOptions {
  const isOption = (arg = "--"): boolean => arg.startsWith("-");
  const { values, positionals } = parseArgs({
    args: args.map((arg, at) =>
      arg === "--changed" && isOption(args[at + 1]) ? "--changed=HEAD" : arg,
    ),
    allowPositionals: true,
    options: {
      changed: { type: "string" },
      shard: { type: "string" },
      install: { type: "boolean" },
      "no-skips": { type: "boolean" },
      record: { type: "boolean" },
      checks: { type: "boolean" },
    },
  });
  const [, index, count] = /^([1-9]\d*)\/(\d+)$/.exec(values.shard ?? "1/1") ?? [];
  if (index === undefined || Number(index) > Number(count))
    throw new Error(
      `--shard needs a part and the number of parts, such as 2/3, not "${values.shard}"`,
    );
  if (values.checks && positionals.length > 0)
    throw new Error("--checks runs no test files, so it takes no pattern");
  return { ...values, patterns: positionals };
}
