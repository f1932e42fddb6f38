import { expect, test } from "bun:test";
import { shortReason } from "../../../build/runner/short-reason.ts";

const logs = Array.from({ length: 500 }, (_, index) => `log ${index}`);

test.each(["error", "ReplyError"])("long logs do not displace the cause of an %s", (kind) => {
  const lines = shortReason([...logs, `${kind}: why`, ...logs, "(fail) name"]).split("\n");
  expect(lines).toEqual([
    `${kind}: why`,
    ...logs.slice(0, 44),
    "[lines left out: 442]",
    ...logs.slice(-14),
    "(fail) name",
  ]);
});

test("a short output stays whole", () => {
  expect(shortReason(["code", "error: why", "(fail) name"])).toBe("code\nerror: why\n(fail) name");
});

test("without an error, the end is kept", () => {
  expect(shortReason(logs)).toBe(logs.slice(-60).join("\n"));
});
