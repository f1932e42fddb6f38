import { expect, test } from "bun:test";
import { TARGETS, targetNamed } from "../../build/targets.ts";

test("there is one target for each processor and C library", () => {
  expect(TARGETS).toEqual(["linux-x64", "linux-arm64", "linux-x64-musl", "linux-arm64-musl"]);
  expect(TARGETS.map(targetNamed)).toEqual(TARGETS);
});

test("the names with -baseline mean the x64 targets", () => {
  expect(targetNamed("linux-x64-baseline")).toBe("linux-x64");
  expect(targetNamed("linux-x64-musl-baseline")).toBe("linux-x64-musl");
  expect(targetNamed("linux-arm64-baseline")).toBeUndefined();
});
