import { expect, test } from "bun:test";
import { allowedDatabases, lostDatabaseProblem } from "../../../src/box/databases.ts";

test("a restart is refused only if a database with keys would be gone", () => {
  const problemOf = (own) => lostDatabaseProblem(own, "db8:keys=1,expires=0,avg_ttl=0\r\n");
  expect(problemOf({ "cluster-databases": "8" })).toContain("database 8 has keys");
  expect(problemOf({ "cluster-databases": "9" })).toBeUndefined();
  expect(problemOf({ databases: "2" })).toBeUndefined();
});

test("only cluster-databases lets clients use more databases than the site has", () => {
  expect(allowedDatabases({ databases: "64" }, {})).toBe(1);
  expect(allowedDatabases({}, { databases: 16 })).toBe(16);
  expect(allowedDatabases({ "cluster-databases": "64" }, { databases: 16 })).toBeUndefined();
});
