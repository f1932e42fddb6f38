import { expect, test } from "bun:test";
import { bootId } from "../../../../src/io/process/boot-id.ts";

test("the boot ID is one word, as the report of a box requires", () => {
  expect(bootId()).toMatch(/^[0-9a-f-]{36}$/);
});
