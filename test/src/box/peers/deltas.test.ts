import { expect, test } from "bun:test";
import { deflateRawSync } from "node:zlib";
import { Prng } from "../../../../src/base/prng.ts";
import { ReportDeltas } from "../../../../src/box/peers/deltas.ts";
import { boxWakeBytes } from "../../../../src/box/peers/limits.ts";
import { testSeed } from "../../../support/run/seed.ts";

test.each([false, true])("reports arrive unchanged from a reused buffer (deflated: %p)", (may) => {
  const random = new Prng(testSeed);
  const sender = new ReportDeltas();
  sender.mayDeflate = may;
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

test("a deflated report is refused if it is cut, too long, or the first on its link", () => {
  const record = (length) =>
    Buffer.concat([Buffer.of(0xc2), deflateRawSync(Buffer.alloc(length, "report"))]);
  const afterReport = (bytes) => {
    const receiver = new ReportDeltas();
    receiver.restore(Buffer.alloc(100));
    return receiver.restore(bytes);
  };
  expect(afterReport(record(3000))).toHaveLength(3000);
  expect(afterReport(record(3000).subarray(0, -3))).toBeUndefined();
  expect(afterReport(record(50_000))).toBeUndefined();
  expect(new ReportDeltas().restore(record(3000))).toBeUndefined();
});
