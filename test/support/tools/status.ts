/** Runs `atoll status`, and waits for its verdicts. */
import { runProgram } from "../run/programs.ts";
import { pace } from "../run/time.ts";
import { atollCommand, until } from "../servers/server.ts";

/** Like `until`, for a condition that starts a process. Polling it at the usual rate would keep a core busy. */
export const untilTool: typeof until = (condition, ...rest) =>
  until(async () => (await condition()) || pace(500).then(() => false), ...rest);

export const runStatus = (...words: string[]) =>
  runProgram([...atollCommand(), "status", ...words]);

/** `outline` has the exit code, the verdict and the codes of all findings but remarks, as in "1 down loading". */
export async function askStatus(...words: string[]) {
  const { code, output, errors } = await runStatus(...words, "--json");
  if (errors !== "") throw new Error(errors);
  const report = JSON.parse(output);
  const codes = report.findings.flatMap((each) => (each.severity === "remark" ? [] : each.code));
  return { ...report, outline: [code, report.verdict, ...codes].join(" ") };
}

export async function untilStatus(outline: RegExp, words: readonly string[], withinMs = 30_000) {
  let report: Awaited<ReturnType<typeof askStatus>>;
  const matches = async (): Promise<boolean> => {
    report = await askStatus(...words);
    return outline.test(report.outline);
  };
  await untilTool(
    matches,
    withinMs,
    () => `atoll status ${words[0]} to match ${outline}: ${JSON.stringify(report)}`,
  );
  return report;
}
