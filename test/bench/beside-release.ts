/** Runs a measurement for this build and for the previous release, and hands the figures to the comparison. */
import { type Note, Sheet } from "./comparison.ts";
import type { Programs } from "./pair.ts";

type Measure<Result> = (programs: Programs, note: Note) => Promise<Result>;

/**
 * Runs `measure` for this build and for the release in turns, and judges the figures that it notes. It gets the build
 * as `programs.atoll`, and as `ATOLL_BINARY`. Returns the results of this build's first rounds.
 */
export async function besideRelease<Result>(
  programs: Programs,
  rounds: number,
  measure: Measure<Result>,
): Promise<Result[]> {
  const inTurns = async (count: number) => {
    const sheet = new Sheet();
    const results: Result[] = [];
    const ours = async () => results.push(await measure(programs, sheet.noteOf("ours")));
    const theirs = async () => {
      if (programs.release === undefined || sheet.isEmpty) return;
      process.env["ATOLL_BINARY"] = programs.release[0];
      try {
        await measure({ ...programs, atoll: programs.release }, sheet.noteOf("theirs"));
      } finally {
        process.env["ATOLL_BINARY"] = programs.atoll[0];
      }
    };
    for (let round = 0; round < count; round++)
      for (const run of round % 2 === 0 ? [ours, theirs] : [theirs, ours]) await run();
    return { results, rows: sheet.rows };
  };
  const { results, rows } = await inTurns(rounds);
  if (programs.release !== undefined)
    await programs.comparison.judge(rows, async () => (await inTurns(Math.max(2, rounds))).rows);
  return results;
}

/** The same for one long round that mostly waits, so both builds run at once. `ATOLL_BINARY` stays as it is. */
export async function atOnceWithRelease<Result>(
  programs: Programs,
  measure: Measure<Result>,
): Promise<Result> {
  const { release } = programs;
  if (release === undefined) return await measure(programs, () => {});
  const both = async () => {
    const sheet = new Sheet();
    const ours = measure(programs, sheet.noteOf("ours"));
    const theirs = measure({ ...programs, atoll: release }, sheet.noteOf("theirs"));
    // After a failure, the other one must still stop its processes.
    await Promise.allSettled([ours, theirs]);
    await theirs;
    return { result: await ours, rows: sheet.rows };
  };
  const { result, rows } = await both();
  await programs.comparison.judge(rows, async () => (await both()).rows);
  return result;
}
