import { expect, test } from "bun:test";
import { keepsLibraries } from "../../../src/resp/capabilities.ts";

test("the words stay as the previous release reads them", () => {
  expect(keepsLibraries).toBe("keeps-libraries");
});
