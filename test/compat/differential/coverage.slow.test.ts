/** Checks that the random runs contain every command of redis-server 7.0. */
import { expect, test } from "bun:test";
import { isSoak } from "../../support/run/effort.ts";
import { Coverage } from "./coverage.ts";
import { generateSteps } from "./generate.ts";
import { tinyEncodings } from "./settings.ts";

test("about half of the runs change encodings frequently", () => {
  let tiny = 0;
  for (let seed = 1; seed <= 200; seed++) {
    const steps = generateSteps(seed, { count: 20, protocol: 2, cluster: false });
    const [directive, value] = tinyEncodings[0] ?? [];
    const set = ["CONFIG", "SET", directive, value].join(" ");
    if (steps.some((step) => step.kind === "command" && step.args.join(" ") === set)) tiny++;
  }
  expect(Math.abs(tiny - 100)).toBeLessThan(30);
});

test("random commands cover every command except those listed with a reason", () => {
  const coverage = new Coverage();
  for (let seed = 1; seed <= 60 && (isSoak || coverage.missing("all").length > 0); seed++) {
    const cluster = seed % 2 === 0;
    for (const step of generateSteps(seed, { count: 2000, protocol: 2, cluster })) {
      coverage.note(step);
    }
  }
  expect(coverage.missing("all")).toEqual([]);
  expect(coverage.needless()).toEqual([]);
});
