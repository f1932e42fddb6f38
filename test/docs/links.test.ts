/** Checks that a reader can reach every page, and that no link leads nowhere. */
import { expect, test } from "bun:test";
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { packagedDocuments } from "../../build/release/contents.ts";
import { anchorsOf, linksOf, readPages, root } from "./markdown.ts";

const pages = readPages("*.md", "docs/**/*.md");
const texts = new Map(pages.map(({ path, text }) => [path, text]));

function resolves(from: string, link: string): boolean {
  const [file = "", anchor] = link.split("#");
  const path = file === "" ? from : join(dirname(from), file);
  if (anchor === undefined) return existsSync(join(root, path));
  return anchorsOf(texts.get(path) ?? "").includes(anchor);
}

test("links lead to files and headings that exist", () => {
  const broken = pages.flatMap(({ path, text }) =>
    linksOf(text)
      .filter((link) => !resolves(path, link))
      .map((link) => `${path}: ${link}`),
  );
  expect(broken).toEqual([]);
});

test("the links of the packaged manual lead to packaged files", () => {
  const packaged = packagedDocuments();
  const broken = readPages(...packaged.filter((path) => path.endsWith(".md"))).flatMap(
    ({ path, text }) =>
      linksOf(text)
        .map((link) => link.split("#")[0])
        .filter((file) => file !== "" && !packaged.includes(join(dirname(path), file)))
        .map((file) => `${path}: ${file}`),
  );
  expect(broken).toEqual([]);
});

test("the pages that sources name exist", () => {
  const sources = readPages(
    "{src,assembly,test}/**/*.ts",
    "build/*.*",
    "build/{docker,release}/**",
  );
  const broken = sources.flatMap(({ path, text }) =>
    (text.match(/\bdocs\/[\w/-]+\.md\b/g) ?? [])
      .filter((named) => !texts.has(named))
      .map((named) => `${path}: ${named}`),
  );
  expect(broken).toEqual([]);
});

test("the guides stay short", () => {
  const words = ({ text }) => text.match(/\S+/g).length;
  const guides = readPages("docs/{start,run,use}/*.md");
  expect(guides.filter((page) => words(page) > 1800).map(({ path }) => path)).toEqual([]);
  expect(guides.reduce((sum, page) => sum + words(page), 0)).toBeWithin(1, 25_001);
  expect(words(readPages("docs/run/uplink.md")[0])).toBeLessThan(900);
  expect(words(readPages("README.md")[0])).toBeLessThanOrEqual(1200);
});

test("the index has every page", () => {
  const links = linksOf(texts.get("docs/README.md") ?? "");
  const listed = ["docs/README.md", ...links.map((link) => join("docs", link))];
  expect([...texts.keys()].filter((path) => !listed.includes(path))).toEqual([]);
});
