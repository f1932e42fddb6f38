import { expect, test } from "bun:test";
import { redacted } from "../../../src/config/advice.ts";

test.each([
  ["sentinel auth-pass m two words", "sentinel auth-pass m (redacted)"],
  ["sentinel auth-pass secret", "sentinel auth-pass (redacted)"],
  ["SENTINEL auth_password m secret", "SENTINEL auth_password m (redacted)"],
  ["sentinal sentinel-pass secret", "sentinal sentinel-pass (redacted)"],
  ["sentinel requirepass secret", "sentinel requirepass (redacted)"],
  ["sentinel auth-user m name", undefined],
])("the wrong line '%s' is shown without its password", (line, shown) => {
  expect(redacted(line)).toBe(shown);
});
