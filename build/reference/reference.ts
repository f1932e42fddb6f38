/** `npm run reference`: writes the pages of the manual that are made from the tables in the source. */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../tools.ts";
import { commandsPage } from "./commands.ts";
import { directivesPage } from "./directives.ts";

/** These name many directives without explaining them. */
const lists = ["commands.md", "differences.md", "directives.md", "upgrading.md"];

/** Returns the text that each page should have, by its path. */
export function referencePages(): Record<string, string> {
  const names = readdirSync(join(root, "docs")).filter(
    (name) => name.endsWith(".md") && !lists.includes(name),
  );
  const pages = new Map(
    names.sort().map((name) => [name, readFileSync(join(root, "docs", name), "utf8")]),
  );
  return { "docs/commands.md": commandsPage(), "docs/directives.md": directivesPage(pages) };
}

if (import.meta.main) {
  for (const [path, text] of Object.entries(referencePages()))
    writeFileSync(join(root, path), text);
}
