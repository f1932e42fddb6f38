import { expect, test } from "bun:test";
import { Prng } from "../../../../src/base/prng.ts";
import { ReportDeltas } from "../../../../src/box/peers/deltas.ts";
import { boxWakeBytes } from "../../../../src/box/peers/limits.ts";
import { testSeed } from "../../../support/run/seed.ts";

test("reports arrive unchanged, although their buffer is reused", () => {
  const random = new Prng(testSeed);
  const sender = new ReportDeltas();
  const receiver = new ReportDeltas();
  const buffer = Buffer.alloc(50_000, "report");
  for (let round = 0; round < 200; round++) {
    const report = buffer.subarray(0, random.pick([100, 3000, 3001, 50_000]));
    report[random.below(report.length)] = random.below(128);
    expect(report.equals(receiver.restore(sender.shorten(report)))).toBeTrue();
  }
});

test("a repeated report is just long enough to wake its receiver", () => {
  const sender = new ReportDeltas();
  const report = Buffer.alloc(3000, "report");
  expect(sender.shorten(report)).toBe(report);
  expect(sender.shorten(report)).toHaveLength(2 * boxWakeBytes);
});

test("a delta is refused if it is cut, or refers to bytes that never arrived", () => {
  const receiver = new ReportDeltas();
  expect(receiver.restore(Buffer.from("c10000", "hex"))).toBeUndefined();
  receiver.restore(Buffer.alloc(100));
  for (const hex of ["c100", "c1000180"])
    expect(receiver.restore(Buffer.from(hex, "hex"))).toBeUndefined();
});
