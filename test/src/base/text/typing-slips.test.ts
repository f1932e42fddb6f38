import { expect, test } from "bun:test";
import { toByteText } from "../../../../src/base/bytes/bytes.ts";
import { commentSlip, slipWarnings, typingSlip } from "../../../../src/base/text/typing-slips.ts";

test.each([
  ["requirepass \u201csecret\u201d", "typographic quotes"],
  ["port\u00a06379", "no-break space"],
  ["port 6379\u200b", "invisible character"],
  ["user ann \u2013flushall", "typographic dash"],
  ["\x1b[32mport 6379", "color codes"],
  ["port 6379 # the \u201cusual\u201d one", "comment"],
  ["appendonly yes;", "comment"],
])("%j has a slip: %s", (line, slip) => {
  expect(typingSlip(toByteText(line))).toContain(slip);
});

test.each([
  "dir //data",
  'requirepass "a # \u201cb"',
  "requirepass p\u00e4ss#word",
  `user ann #${"0".repeat(64)}`,
])("%j has none", (line) => {
  expect(typingSlip(toByteText(line))).toBeUndefined();
});

test("a warning names the line without quoting it, and comment lines get none", () => {
  expect(slipWarnings("a.conf", "# a # b\nrequirepass secret # mine\n")).toEqual([
    `WARNING: line 2 of a.conf ${commentSlip}`,
  ]);
});
