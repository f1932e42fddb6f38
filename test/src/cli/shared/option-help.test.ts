import { expect, test } from "bun:test";
import { flag, grouped, text } from "../../../../src/base/tools/option-rows.ts";
import { helpText } from "../../../../src/cli/shared/option-help.ts";

test("the help has each form, each spelling, the groups and wrapped descriptions", () => {
  const options = {
    ...grouped("Login", {
      password: text("TEXT", "the password", { short: "a", aliases: ["pass"] }),
    }),
    quiet: flag("word ".repeat(15).trim()),
  };
  const table = { name: "tool", usage: ["", "FILE"], about: "About.", options, notes: "Notes." };
  expect(helpText(table)).toBe(`usage: atoll tool
       atoll tool FILE

About.

  --quiet                  ${"word ".repeat(14).trim()}
                           word

Login:
  -a, --password, --pass TEXT
                           the password

Notes.
`);
});
