/** `npm run reference`: writes the pages of the manual that are made from the tables in the source. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../tools.ts";
import { commandsPage } from "./commands.ts";
import { directivesPage } from "./directives.ts";
import { optionsPage } from "./options.ts";

/** These name many directives without explaining them. */
const lists = /\b(?:commands|differences|directives|options|upgrading|limits|performance)\.md$/;

/** Returns the text that each page should have, by its path. */
export function referencePages(): Record<string, string> {
  const docs = join(root, "docs");
  const paths = [...new Bun.Glob("{start,run,use,reference}/*.md").scanSync(docs)];
  const explaining = paths.filter((path) => !lists.test(path)).sort();
  const pages = new Map(explaining.map((path) => [path, readFileSync(join(docs, path), "utf8")]));
  return {
    "docs/reference/commands.md": commandsPage(),
    "docs/reference/directives.md": directivesPage(pages),
    "docs/reference/options.md": optionsPage(),
  };
}

if (import.meta.main) {
  for (const [path, text] of Object.entries(referencePages()))
    writeFileSync(join(root, path), text);
}
