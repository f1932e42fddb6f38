/** Helpers for the benchmarks of data types, which alternate two measurements. */

import { RespClient } from "../support/clients/resp-client.ts";
import { FLOORS, Sheet } from "./comparison.ts";
import { runLoad } from "./load.ts";
import { type Programs, progress } from "./pair.ts";
import { median, times } from "./report.ts";
import { BenchServer } from "./server.ts";

/** The median of the ratios, and their range. The two take turns in being first. */
export async function compared(name: string, rounds: number, ...sides: (() => Promise<number>)[]) {
  progress(name);
  const ratios = [];
  for (let round = 0; round <= rounds; round++) {
    const figures = [];
    for (const side of round % 2 === 0 ? [0, 1] : [1, 0]) figures[side] = await sides[side]();
    if (round > 0) ratios.push(figures[0] / figures[1]);
  }
  return [name, ...[median(ratios), Math.min(...ratios), Math.max(...ratios)].map(times)];
}

export function throughput(programs: Programs, server, line: string, requests = 400_000) {
  return async () =>
    (await runLoad(programs.benchmark, server, { args: line.split(" "), pipeline: 16, requests }))
      .perSecond;
}

/** Until the runtime has compiled the code. */
const WARM_ROUNDS = 2;

/** With `--release`, compares the memory of the data that `fill` writes, and the throughput of these commands on it. */
export async function judgeDataType(
  type: {
    name: string;
    fill(client: RespClient): Promise<unknown>;
    requests: Record<string, number>;
  },
  rounds: number,
  programs: Programs,
): Promise<void> {
  if (programs.release === undefined) return;
  const measure = async () => {
    await using stack = new AsyncDisposableStack();
    const sheet = new Sheet();
    const sides = [];
    for (const [side, command] of [
      ["ours", programs.atoll],
      ["theirs", programs.release],
    ] as const) {
      const server = await BenchServer.start({ name: "atoll", command, mode: "standalone" });
      stack.defer(() => server.stop());
      const note = sheet.noteOf(side);
      const before = await server.usedMemoryBytes();
      const client = await RespClient.connect({ port: server.port });
      await type.fill(client).finally(() => client.close());
      note(`${type.name}: bytes`, (await server.usedMemoryBytes()) - before, FLOORS.storedBytes);
      sides.push({ server, note });
    }
    for (const [line, requests] of Object.entries(type.requests)) {
      progress(line);
      for (let round = -WARM_ROUNDS; round < 2 * rounds; round++) {
        for (const { server, note } of round % 2 === 0 ? sides : sides.toReversed()) {
          const perSecond = await throughput(programs, server, line, requests)();
          if (round >= 0) note(`${line.split(" ")[0]}: a second`, perSecond, FLOORS.throughput);
        }
      }
    }
    return sheet.rows;
  };
  await programs.comparison.judge(await measure(), measure);
}
