import { expect, test } from "bun:test";
import { withParts } from "../../../build/reference/markdown.ts";

const page = "At most <!--generated:nodes-->7<!--end--> nodes, not 7.";

test("only the marked part of a page is replaced", () => {
  expect(withParts(page, { nodes: "9" })).toBe(
    "At most <!--generated:nodes-->9<!--end--> nodes, not 7.",
  );
});

test("a marker without a part, and a part without a marker, are errors", () => {
  expect(() => withParts(page, {})).toThrow('nothing generates the part "nodes"');
  expect(() => withParts(page, { nodes: "9", voters: "3" })).toThrow("no marker for: voters");
});
