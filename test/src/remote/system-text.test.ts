import { expect, test } from "bun:test";
import { systemText } from "../../../src/remote/system-text.ts";

test("a known code gets the text of the C library; other errors keep their own", () => {
  const withCode = (code: string): Error => Object.assign(new Error("own text"), { code });
  expect(systemText(withCode("ECONNRESET"))).toBe("Connection reset by peer");
  expect(systemText(withCode("EOTHER"))).toBe("own text");
  expect(systemText("no error")).toBe("no error");
});
