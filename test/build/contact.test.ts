import { afterAll, expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ownerContact } from "../../build/contact.ts";
import { noticesText } from "../../build/notices/notices.ts";

const directory = mkdtempSync(join(tmpdir(), "atoll-contact-"));
afterAll(() => rmSync(directory, { recursive: true }));

function contactWith(author: unknown): string | undefined {
  writeFileSync(join(directory, "package.json"), JSON.stringify({ author }));
  return ownerContact(directory);
}

test("the notices name the author of package.json, if there is one", () => {
  const author = "Ann Other <ann@example.org>";
  expect(noticesText("unknown", contactWith(author))).toContain(`\nContact: ${author}\n`);
  expect(noticesText("unknown", contactWith(undefined))).not.toMatch(/^Contact:/m);
});

test.each(["Ann", "ann@example.org", { name: "Ann" }])("the author %j is refused", (author) => {
  expect(() => contactWith(author)).toThrow("Name <mail address>");
});
