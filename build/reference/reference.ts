/**
 * `npm run reference`: updates the pages of the manual that are derived from the source. It writes commands.md and
 * options.md entirely. In the other pages it replaces only the marked parts, and the text around them is written by
 * hand.
 */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../tools.ts";
import { causeParts } from "./causes.ts";
import { commandsPage } from "./commands.ts";
import { directiveParts } from "./directives.ts";
import { limitParts } from "./limits.ts";
import { type Parts, withParts } from "./markdown.ts";
import { metricParts } from "./metrics.ts";
import { onlyInAtollParts } from "./only-in-atoll.ts";
import { optionsPage } from "./options.ts";
import { otherDirectiveParts } from "./other-directives.ts";

/** These pages name many directives without explaining them. */
const lists =
  /\b(?:causes|commands|differences|directives|only-in-atoll|options|upgrading(?:-older)?|limits|performance)\.md$/;

/** Returns the text that each page should have, by its path. */
export function referencePages(): Record<string, string> {
  const docs = join(root, "docs");
  const paths = [...new Bun.Glob("{start,run,use,reference}/*.md").scanSync(docs)];
  const explaining = paths.filter((path) => !lists.test(path)).sort();
  const pages = new Map(explaining.map((path) => [path, readFileSync(join(docs, path), "utf8")]));
  const filled = (name: string, parts: Parts): string =>
    withParts(readFileSync(join(docs, "reference", name), "utf8"), parts);
  const limits = limitParts();
  return {
    ...pagesQuoting(limits, ["README.md", ...explaining.map((path) => `docs/${path}`)]),
    "docs/reference/causes.md": filled("causes.md", causeParts()),
    "docs/reference/commands.md": commandsPage(),
    "docs/reference/directives.md": filled("directives.md", {
      ...directiveParts(pages),
      ...otherDirectiveParts(),
    }),
    "docs/reference/limits.md": filled("limits.md", limits),
    "docs/reference/metrics.md": filled("metrics.md", metricParts()),
    "docs/reference/only-in-atoll.md": filled("only-in-atoll.md", onlyInAtollParts()),
    "docs/reference/options.md": optionsPage(),
  };
}

/** Fills in those of the pages that quote limits, which they do with the markers of limits.md. */
function pagesQuoting(limits: Parts, paths: readonly string[]): Record<string, string> {
  const entries = paths.flatMap((path) => {
    const page = readFileSync(join(root, path), "utf8");
    const quoted = Object.entries(limits).filter(([name]) =>
      page.includes(`<!--generated:${name}-->`),
    );
    return quoted.length === 0 ? [] : [[path, withParts(page, Object.fromEntries(quoted))]];
  });
  return Object.fromEntries(entries);
}

if (import.meta.main) {
  for (const [path, text] of Object.entries(referencePages()))
    writeFileSync(join(root, path), text);
}
