/** The table of parts must keep up with the scripts that it runs. */
import { expect, test } from "bun:test";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { partsNamed, releaseParts } from "../../../build/release-check/parts.ts";
import { PREVIOUS_RELEASE } from "../../../build/release-check/previous.ts";
import { filesOf } from "../../../build/runner/selection.ts";
import { root } from "../../../build/tools.ts";
import { durableFaultNames } from "../../soak/durable-days.ts";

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

test("each file of tests runs exactly once", () => {
  const named = parts.flatMap(({ args }) => args.slice(1).filter((arg) => arg.endsWith(".ts")));
  expect(named.map((path) => path.replace("./", "")).sort()).toEqual(
    filesOf("test/**/*.{test,soak,install}.ts"),
  );
});

test("each mode of the simulator has a part", () => {
  const modes = textOf("test/simulator/main.ts").match(/(?<=--)[a-z-]+(?= {2}.*\.ts`\))/g);
  const names = parts.map(({ name }) => name.replace(/-seeds$/, ""));
  expect(modes.filter((mode) => !names.includes(`simulator/${mode}`))).toEqual([]);
});

test("each run of bad days is long enough for all kinds of faults", () => {
  for (const { args } of partsNamed(["bad-days"], parts))
    expect(Number(args[args.indexOf("--faults") + 1])).toBeGreaterThanOrEqual(
      durableFaultNames.length,
    );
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
