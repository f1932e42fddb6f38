import { expect, test } from "bun:test";
import { decide } from "../../../src/keeper/decide.ts";
import { megabyte, next, surveyOf } from "./sites.ts";

const uneven = { a: "X=8192 z", b: "Y=2731 x", c: "Z y" };

test("the last slots of the largest primary move to the smallest", () => {
  expect(decide(surveyOf(uneven))).toMatchObject({
    action: { kind: "move", port: 7000, slots: [{ last: 8191 }], targetId: "Y" },
    text: expect.stringMatching(/^move 273[01] slots from a:7000 to b:7000$/),
  });
});

test("one step moves a limited amount of data", () => {
  const nodes = { "a:7000": { usedBytes: 2048 * megabyte } };
  expect(next(uneven, { nodes })).toBe("move 1024 slots from a:7000 to b:7000");
});

test.each(["b", "c"])("the slots must fit into each copy of the target: box %s", (box) => {
  expect(next(uneven, { boxes: { [box]: { freeBytes: 50 * megabyte } } })).toEndWith(
    `from a:7000 to b:7000 need 73 MiB, but ${box} has 50 MiB free`,
  );
});

test("a node's limit counts, unless it evicts", () => {
  const limited = { limitBytes: 110 * megabyte };
  expect(next(uneven, { nodes: { "c:7001": limited } })).toEndWith(
    "need 34 MiB, which is beyond the memory limit of c:7001",
  );
  expect(next(uneven, { nodes: { "c:7001": { ...limited, evicts: true } } })).toStartWith("move");
});
