import { expect, test } from "bun:test";
import { commonDatabases } from "../../../src/keeper/databases.ts";
import { surveyOf } from "./sites.ts";

test.each([
  ["x", 64, 64],
  ["x", 16, 16],
  ["x", undefined, 1],
  ["x silent", 64, 1],
  ["down", 64, 1],
  ["- witness", 16, 64],
])("beside a box '%s' with %p databases, all have %p", (c, databases, common) => {
  const nodes = {
    all: { site: { databases: 64, currentIds: [] } },
    "c:7000": { site: { databases } },
  };
  expect(commonDatabases(surveyOf({ a: "X", b: "x", c }, { nodes }))).toBe(common);
});
