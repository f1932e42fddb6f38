import { expect, test } from "bun:test";
import { containsSecret, hideSecrets } from "../../../../src/base/text/secret-text.ts";

const secret = `atoll1-${"0123abcd".repeat(8)}`;

test.each([
  [`"${secret}"\r`, '"(redacted)"\r'],
  [`/data/${secret}\n${secret}`, "/data/(redacted)\n(redacted)"],
  [secret.slice(0, -10).toUpperCase(), "(redacted)"],
  ["atoll1-0123abcd.example.org", "atoll1-0123abcd.example.org"],
])("text %# loses its secrets and nothing else", (text, shown) => {
  expect(hideSecrets(text)).toBe(shown);
  expect(containsSecret(text)).toBe(shown !== text);
});

test("two secrets without a line feed between them are both hidden", () => {
  expect(hideSecrets(secret + secret)).not.toContain("0123");
});
