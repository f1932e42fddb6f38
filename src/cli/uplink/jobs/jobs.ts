/**
 * Runs one of the jobs `atoll uplink start-now`, `skip` and `remove`. It shows what would be skipped or deleted, asks
 * for confirmation, and then makes the change.
 */

import { messageOf } from "../../../base/attempt.ts";
import { toByteText } from "../../../base/bytes/bytes.ts";
import { printableUnicode } from "../../../base/text/printable.ts";
import { writeText } from "../../../terminal/visible.ts";
import type { UplinkOptions } from "../../../uplink-daemon/options.ts";
import { readLine } from "../../client/input.ts";
import { reportError } from "../../shared/report-error.ts";
import type { JobOptions } from "../options.ts";
import { planFormerCentre } from "./former-centre.ts";
import { Jumps } from "./jumps.ts";
import { Removal } from "./remove.ts";
import { JobSession, type Plan } from "./session.ts";

const linesMax = 100;

/** Returns the exit code, which is 1 if any part of the job failed. */
export async function runJob(job: JobOptions, options: UplinkOptions): Promise<number> {
  const session = new JobSession(options);
  const tool = `uplink ${job.name}`;
  let code = 0;
  const reportProblems = (): void => {
    for (const line of shortList(session.problems.splice(0)))
      code = reportError(tool, printableUnicode(line));
  };
  try {
    await session.reach("site");
    const { lines, summary, perform } = await planOf(job, session);
    print([...shortList(lines), ...summary.split("\n")]);
    reportProblems();
    if (perform === undefined || job.isDryRun) print(["Nothing was changed."]);
    else if (job.isConfirmed || (await confirm())) print((await perform()).split("\n"));
    else
      session.problems.push(
        "this was not confirmed, so nothing was changed. In a script, add --yes",
      );
  } catch (error) {
    session.problems.push(messageOf(error));
  }
  reportProblems();
  return code;
}

function planOf(
  { name, only, id, formerCentre, isDryRun }: JobOptions,
  session: JobSession,
): Promise<Plan> {
  if (formerCentre !== undefined) return planFormerCentre(session, formerCentre);
  if (name === "remove") return new Removal(session).plan(isDryRun);
  const jumps = new Jumps(session, only && toByteText(only));
  return name === "skip" ? jumps.skip(id) : jumps.startNow();
}

async function confirm(): Promise<boolean> {
  writeText(1, "Continue? (type 'yes' to accept): ");
  return (await readLine()).trim() === "yes";
}

function shortList(lines: readonly string[]): readonly string[] {
  if (lines.length <= linesMax) return lines;
  return [...lines.slice(0, linesMax), `and ${lines.length - linesMax} more`];
}

function print(lines: readonly string[]): void {
  for (const line of lines) writeText(1, `${printableUnicode(line)}\n`);
}
