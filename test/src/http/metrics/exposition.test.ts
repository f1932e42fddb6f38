import { expect, test } from "bun:test";
import { Exposition, labelsOf } from "../../../../src/http/metrics/exposition.ts";

test("samples are grouped by metric; one without finite samples is left out", () => {
  const page = new Exposition();
  const calls = page.counter("calls", "Calls.");
  page.gauge("ratio", "A ratio.")(Number.NaN);
  page.metric("summary", "time", "Time.")(0.5, "", "_sum");
  calls(2, labelsOf({ cmd: "get" }));
  expect(page.text()).toBe(
    '# HELP calls Calls.\n# TYPE calls counter\ncalls{cmd="get"} 2\n' +
      "# HELP time Time.\n# TYPE time summary\ntime_sum 0.5\n",
  );
});

test("a label's value cannot end its quotes or its line", () => {
  expect(labelsOf({ a: '"\\', b: undefined })).toBe(String.raw`{a="\"\\",b=""}`);
  expect(labelsOf({ a: "x\ny" })).not.toContain("\n");
});
