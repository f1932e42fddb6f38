import { expect, test } from "bun:test";
import { codeOf, errorNumberText, systemErrorText } from "../../../src/io/system-error.ts";

test.each([
  [{ code: "EACCES", message: "of the runtime" }, "Permission denied"],
  [{ code: "ERR_INVALID_ARG_TYPE" }, "No such file or directory"],
  [{ code: "EUNHEARD" }, "EUNHEARD"],
  [{ message: "without a code" }, "without a code"],
])("the text of %j", (reason, text) => {
  expect(systemErrorText(reason)).toBe(text);
});

test("numbers have texts, and errors without a code stand for themselves", () => {
  expect(errorNumberText(28)).toBe("No space left on device");
  expect([codeOf({ code: "EIO" }), codeOf(new Error("bad"))]).toEqual(["EIO", "Error: bad"]);
});
