import { expect, test } from "bun:test";
import { parseOptions } from "../../../build/runner/options.ts";

test("--changed takes a commit, which is HEAD by default", () => {
  expect(parseOptions(["--changed", "main"])).toEqual({ changed: "main", patterns: [] });
  expect(parseOptions(["test/src", "--changed", "--shard=2/3"])).toEqual({
    changed: "HEAD",
    shard: "2/3",
    patterns: ["test/src"],
  });
});

test.each(["--shard=0/2", "--shard=3/2", "--shard=2", "--instal"])("%s is refused", (arg) => {
  expect(() => parseOptions([arg])).toThrow(arg.split("=")[0]);
});
