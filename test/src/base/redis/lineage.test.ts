import { expect, test } from "bun:test";
import {
  ancestorsAfter,
  ancestorsMax,
  commonOffset,
  descentText,
  lineageInfoText,
  parseDescent,
  parseLineageInfo,
} from "../../../../src/base/redis/lineage.ts";

/** "a100 b150" is history b at offset 150, which has parted from a at 100. */
function lineage(text: string) {
  const points = text
    .split(" ")
    .map((word) => ({ replid: word[0].repeat(40), offset: +word.slice(1) }));
  return { ...points.at(-1), ancestors: points.slice(0, -1) };
}

test.each([
  ["a100", "a150", 100],
  ["a120", "a100 b150", 100],
  ["a90", "a100 b150", 90],
  ["a120 c150", "a100 b130 d200", 100],
  ["a100 b140", "a100 b130 d200", 130],
  // It follows c, but has not reached the point at which that began.
  ["a120 c90", "a100 b130", 90],
  ["a100", "b100", -1],
  ["a50 b100", "c70 d100", -1],
])("%s and %s are the same up to %d", (one, other, offset) => {
  expect(commonOffset(lineage(one), lineage(other))).toBe(offset);
  expect(commonOffset(lineage(other), lineage(one))).toBe(offset);
});

test("a history that begins before its parent did parts from the earlier ones there, too", () => {
  expect(ancestorsAfter(lineage("a120 c90"))).toEqual(lineage("a90 c90 d0").ancestors);
});

test("the oldest ancestors are forgotten, and the rest survives its text", () => {
  let ancestors = [];
  for (let offset = 0; offset < 40; offset++)
    ancestors = ancestorsAfter({ replid: `${offset}`.padStart(40, "0"), offset, ancestors });
  expect([ancestors.length, ancestors.at(-1).offset]).toEqual([ancestorsMax, 39]);
  expect(parseDescent(descentText({ offset: 7, ancestors }))).toEqual({ offset: 7, ancestors });
  const tooMany = descentText({ offset: 7, ancestors: [...ancestors, ancestors[0]] });
  for (const text of ["", "-1", "7/", "7/a=1", tooMany]) expect(parseDescent(text)).toBeUndefined();
});

test.each(["a0", "a3 b7 c12"])("%s has no character in INFO at which clients split", (words) => {
  const text = lineageInfoText(lineage(words));
  expect(text).not.toMatch(/[,=:]/);
  expect(parseLineageInfo(text)).toEqual(lineage(words));
  expect(parseLineageInfo(`${text}/`)).toBeUndefined();
});
