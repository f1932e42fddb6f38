import { expect, test } from "bun:test";
import { refusalIn, refusalLine } from "../../../src/resp/shutdown-refusal.ts";

test("the line is that of the previous release, and only it counts as a refusal", () => {
  const line = "Error trying to save the DB, can't exit: No space left on device";
  expect(refusalLine("No space left on device")).toBe(line);
  expect(refusalIn(`1:M # ${line}\n1:M # more\n`)).toBe("No space left on device");
  expect(refusalIn("1:M # Error trying to save the DB. Exit anyway: full\n")).toBeUndefined();
});
