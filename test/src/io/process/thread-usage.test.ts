import { expect, test } from "bun:test";
import { loadThreadUsage } from "../../../../src/io/process/thread-usage.ts";

test("the first use of new memory counts as page faults and as work", () => {
  const usage = loadThreadUsage();
  const faults = usage.pageFaults();
  const cpuMs = usage.cpuMs();
  // The allocator may still have pages that were used before.
  const kept: Uint8Array[] = [];
  while (usage.pageFaults() === faults && kept.length < 64)
    kept.push(new Uint8Array(16 << 20).fill(1));
  expect(usage.pageFaults()).toBeGreaterThan(faults);
  expect(usage.cpuMs()).toBeGreaterThan(cpuMs);
});
