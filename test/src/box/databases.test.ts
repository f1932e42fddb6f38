import { expect, test } from "bun:test";
import { foundingDatabases, lostDatabaseProblem } from "../../../src/box/databases.ts";

test("a restart is refused only if a database with keys would be gone", () => {
  const problemOf = (own, before?) =>
    lostDatabaseProblem(own, "db8:keys=1,expires=0,avg_ttl=0\r\n", before);
  expect(problemOf({ "cluster-databases": "8" })).toContain("database 8 has keys");
  expect(problemOf({ "cluster-databases": "9" })).toBeUndefined();
  expect(problemOf({ databases: "2" })).toBeUndefined();
  expect(problemOf({ databases: "2" }, 1)).toStartWith("databases 2 is too low");
});

test.each([
  [{}, false, 16],
  [{ databases: "4" }, false, 4],
  [{ "cluster-databases": "1" }, false, 1],
  [{}, true, 1],
])("a founder with %j, as a witness: %p, asks for %d databases", (own, isWitness, count) => {
  expect(foundingDatabases(own, isWitness)).toBe(count);
});
