import { expect, test } from "bun:test";
import { missesOf, summaryOf } from "./findings.ts";

const finding = (kind, ...ratios) => ({
  shape: { title: "call", kind },
  costs: ratios.map((ratio) => ({ peer: 2, atoll: 2 * ratio })),
});

test("commands about the server have a looser goal than data and Lua", () => {
  expect(missesOf(finding("data", 1.6, 1))).toEqual(["above 1.5"]);
  expect(missesOf(finding("lua", 1.4, 1.6))).toEqual(["above 1.5"]);
  expect(missesOf(finding("server", 4.9))).toEqual([]);
  expect(missesOf(finding("server", 5.1))).toEqual(["above 5"]);
});

test("faster growth counts only if Atoll ends up behind", () => {
  expect(missesOf(finding("data", 0.1, 0.9))).toEqual([]);
  expect(missesOf(finding("data", 0.4, 1.2))).toEqual(["grows faster"]);
});

test("the summary counts each size of each call", () => {
  const summary = summaryOf([finding("data", 0.5, 6), finding("server", 1.8)]);
  expect(summary).toMatch(/^all +3 +1\.80x +2 +1 +1 +1$/m);
});
