import { expect, test } from "bun:test";
import { isNodeId } from "../../../../src/base/redis/identifiers.ts";

test("a node ID has 40 lower-case letters or digits", () => {
  const id = "0z".repeat(20);
  expect([id, id.slice(1), `${id}0`, `${id}\n`, id.toUpperCase()].filter(isNodeId)).toEqual([id]);
});
