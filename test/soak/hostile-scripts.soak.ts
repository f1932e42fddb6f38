/** Scripts that fill Lua's memory, and many mutated ones. ATOLL_SEED is the seed; default: from the clock. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { bombs, Victim } from "../servers/hostile/scripts.ts";
import { soakSeed as seed } from "../support/run/seed.ts";

let victim: Victim;

beforeAll(async () => {
  victim = await Victim.start();
});
afterAll(() => victim.server.stop());

function megabytes(field: "VmHWM" | "VmRSS"): number {
  const status = readFileSync(`/proc/${victim.server.pid}/status`, "latin1");
  return Math.round(Number(new RegExp(`${field}:\\s*(\\d+)`).exec(status)?.[1]) / 1024);
}

test("the process stays within Lua's limit, and returns the memory", async () => {
  for (const script of bombs) {
    expect(await victim.client.rawCall("EVAL", script, 0), script).toContain("not enough memory");
    await victim.expectWell();
    expect(megabytes("VmHWM"), script).toBeLessThan(768);
    expect(megabytes("VmRSS"), script).toBeLessThan(256);
  }
  process.stdout.write(`at most ${megabytes("VmHWM")} MiB, then ${megabytes("VmRSS")} MiB\n`);
});

test("a loop of instructions that each take long can be killed", async () => {
  const script = "local s = ('a'):rep(5e7) while true do s:upper() end";
  expect(await victim.runAndKill("EVAL", script, 0)).toContain("Script killed by user");
});

test(`mutated scripts (ATOLL_SEED=${seed})`, () => victim.runMutations(seed, 50_000));
