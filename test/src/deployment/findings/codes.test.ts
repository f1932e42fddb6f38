import { expect, test } from "bun:test";
import { root } from "../../../../build/tools.ts";
import { findingSummaries } from "../../../../src/deployment/findings/codes.ts";

test("the manual explains every code, and no other", async () => {
  const page = await Bun.file(`${root}/docs/reference/status.md`).text();
  const rows = page.slice(page.indexOf("\n## Codes")).matchAll(/^\| `([a-z-]+)` \|/gm);
  expect(Array.from(rows, ([, code]) => code)).toEqual(Object.keys(findingSummaries));
});
