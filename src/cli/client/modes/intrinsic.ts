/**
 * `--intrinsic-latency`: measures how long the operating system pauses a process that runs a busy loop. It needs no
 * server.
 */
import type { Conversation } from "../conversation.ts";
import { integerOf, msWithUnit } from "../options.ts";
import { fixed } from "./numbers.ts";
import { untilInterrupted } from "./scan.ts";

const ROUNDS = 1000;
/** How often the process looks whether Ctrl-C was pressed. */
const YIELD_EVERY_MS = 100;

export async function measureIntrinsicLatency({ options, output }: Conversation): Promise<number> {
  const stop = untilInterrupted();
  const durationUs = (msWithUnit(options.modeValue) ?? integerOf(options.modeValue) * 1000) * 1000;
  const endAt = performance.now() + durationUs / 1000;
  let longestUs = 0;
  let runs = 0;
  let yieldedAt = performance.now();
  for (;;) {
    const startedAt = performance.now();
    compute();
    const endedAt = performance.now();
    runs++;
    const latencyUs = Math.trunc((endedAt - startedAt) * 1000);
    if (latencyUs > longestUs) {
      longestUs = latencyUs;
      output.print(`Max latency so far: ${longestUs} microseconds.\n`);
      output.flush();
    }
    if (stop.isRequested || endedAt > endAt) break;
    if (endedAt - yieldedAt > YIELD_EVERY_MS) {
      await Bun.sleep(0);
      yieldedAt = performance.now();
    }
  }
  const averageUs = durationUs / runs;
  output.print(
    `\n${runs} total runs (avg latency: ${fixed(averageUs, 4)} microseconds / ` +
      `${fixed(averageUs * 1000)} nanoseconds per run).\n` +
      `Worst run took ${fixed(longestUs / averageUs, 0)}x longer than the average latency.\n`,
  );
  return 0;
}

/** Takes a few microseconds. The result is returned so that the compiler cannot leave out the work. */
function compute(): number {
  let state = 1;
  for (let round = 0; round < ROUNDS; round++) state = Math.imul(state, 1_103_515_245) + 12_345;
  return state;
}
