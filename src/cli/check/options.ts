/** The options and the output that `atoll check-rdb` and `atoll check-aof` share. */
import { existsSync, readSync } from "node:fs";
import { latin1Text } from "../../base/bytes/bytes.ts";
import { didYouMean } from "../../base/text/spelling.ts";
import type { CommandTable } from "../../base/tools/option-rows.ts";
import { redisVersion } from "../../base/version.ts";
import { writeBytes, writeText } from "../../terminal/visible.ts";
import { optionsHelp } from "../shared/option-help.ts";

/**
 * Answers --help, --version and unknown options, and returns the exit code. Returns undefined for all else.
 * `usage` is the line that Redis's program prints.
 */
export function answerOptions(
  words: readonly string[],
  table: CommandTable,
  usage: string,
): number | undefined {
  const known = Object.keys(table.options).map((name) => `--${name}`);
  const help = [usage, table.about, optionsHelp(table.options)].join("\n\n").trimEnd();
  const option = words.find(
    (word) => /^--?[a-z]/i.test(word) && !known.includes(word) && !existsSync(word),
  );
  if (option === undefined) return undefined;
  if (option === "-h" || option === "--help") writeText(1, `${help}\n`);
  else if (option === "-v" || option === "--version")
    printLine(`redis-${table.name} ${redisVersion}`);
  else {
    const advice = didYouMean(option, [...known, "--help", "--version"]);
    writeText(2, `Unknown option '${option}'.${advice}\n${usage}\n`);
    return 1;
  }
  return 0;
}

export function printLine(text: string): void {
  writeBytes(1, `${text}\n`);
}

/** Waits for an answer on standard input. */
export function confirm(): boolean {
  process.stdout.write("Continue? [y/N]: ");
  const answer = new Uint8Array(1);
  return readSync(0, answer) === 1 && /y/i.test(latin1Text(answer));
}
