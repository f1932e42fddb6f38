/** The table of parts must keep up with the scripts that it runs. */
import { expect, test } from "bun:test";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { partsNamed, releaseParts } from "../../../build/release-check/parts.ts";
import { PREVIOUS_RELEASE } from "../../../build/release-check/previous.ts";
import { root } from "../../../build/tools.ts";
import { stories } from "../../simulator/site/stories.ts";

const parts = releaseParts();
const textOf = (path: string) => readFileSync(join(root, path), "utf8");

function expectAmongArguments(group: string, wanted: readonly string[]): void {
  const words = partsNamed([group], parts).flatMap(({ args }) => args.join().split(","));
  expect(wanted).not.toBeEmpty();
  expect(wanted.filter((word) => !words.includes(word))).toEqual([]);
}

test("each part has its own name, and a script that exists", () => {
  expect(new Set(parts.map(({ name }) => name)).size).toBe(parts.length);
  const scripts = parts.map(({ args }) => args.find((arg) => arg.endsWith(".ts")));
  expect(scripts.filter((path) => !existsSync(join(root, path)))).toEqual([]);
});

test("an unknown name is refused", () => {
  expect(() => partsNamed(["soak/jso"], parts)).toThrow('"soak/jso"');
});

test("the simulator runs in each mode, and with each story that no seed chooses", () => {
  const modes = textOf("test/simulator/main.ts").match(/--[a-z-]+(?= {2}.*\.ts`\))/g);
  expectAmongArguments("simulator", modes);
  const unchosen = stories.filter(([weight]) => weight === 0).map(([, name]) => name);
  expectAmongArguments("simulator", unchosen);
});

test("each guest of the manual runs", () => {
  const guests = textOf("docs/contributing/testing.md").match(/[\w-]+(?=` \|.*\| \d\.\d+ \|)/g);
  expectAmongArguments("guests", guests);
});

test("each benchmark behind the published figures runs", () => {
  const lists = textOf("docs/reference/performance.md").match(/(?<=--tests )[a-z,-]+/g);
  expectAmongArguments("bench", lists.join().split(","));
});

test("the previous release is the second of the changelog, which dates each release", () => {
  const [, ...released] = textOf("CHANGELOG.md").match(/(?<=^## )\d.*/gm);
  expect(released[0]).toStartWith(`${PREVIOUS_RELEASE.version} `);
  for (const heading of released) expect(heading).toMatch(/ \(\d{4}-\d\d-\d\d\)$/);
});
