/** The options and the output that `atoll check-rdb` and `atoll check-aof` share. */
import { existsSync } from "node:fs";
import { didYouMean } from "../../base/text/spelling.ts";
import { redisVersion } from "../../base/version.ts";
import { writeBytes, writeText } from "../../terminal/visible.ts";

/** Answers --help, --version and unknown options, and returns the exit code. Returns undefined for all else. */
export function answerOptions(
  words: readonly string[],
  program: string,
  help: string,
  known: readonly string[],
): number | undefined {
  const option = words.find(
    (word) => /^--?[a-z]/i.test(word) && !known.includes(word) && !existsSync(word),
  );
  if (option === undefined) return undefined;
  if (option === "-h" || option === "--help") writeText(1, `${help}\n`);
  else if (option === "-v" || option === "--version") printLine(`${program} ${redisVersion}`);
  else {
    const advice = didYouMean(option, [...known, "--help", "--version"]);
    writeText(2, `Unknown option '${option}'.${advice}\n${help.split("\n")[0]}\n`);
    return 1;
  }
  return 0;
}

export function printLine(text: string): void {
  writeBytes(1, `${text}\n`);
}
